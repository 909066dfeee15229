/**
 * Stores many similar values, such as Events, compressed in blocks. Values that were read remain
 * decompressed and decoded until the next `release`. A block is freed when none of its values is
 * used, so they should expire in the order in which they were added.
 */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { copyShortLived } from "../../../store/base/short_lived.ts";

/** Takes half a millisecond to compress or decompress. */
const BLOCK_BYTES = 64 * 1024;
/** Watches still read the last blocks that were filled. */
const PLAIN_BLOCKS = 32;

class Block {
  compressed: Uint8Array | null = null;

  /** @param plain null in a compressed block that was not read since the last `release` */
  constructor(readonly owner: PackedBytes, public plain: Uint8Array | null) {}

  release(): void {
    this.plain = null;
  }
}

export class PackedBytes {
  /** The block that is being filled. */
  #block = new Block(this, new Uint8Array(BLOCK_BYTES));
  #used = 0;
  readonly #filled: Block[] = [];
  readonly #read: { release(): void }[] = [];

  /** @param revision of the write of the value */
  add(value: Uint8Array, revision: number): PackedValue {
    if (this.#used + value.length > this.#block.plain!.length) this.#nextBlock(value.length);
    const start = this.#used;
    this.#used += value.length;
    this.#block.plain!.set(value, start);
    return new PackedValue(this.#block, start, value.length, revision);
  }

  /** Reuses the memory of the oldest plain block, which only a major collection would free. */
  #nextBlock(minBytes: number): void {
    const filled = this.#block.plain!.subarray(0, this.#used);
    this.#block.compressed = new Uint8Array(deflateRawSync(filled, { level: 1 }));
    const oldest = this.#filled.push(this.#block) > PLAIN_BLOCKS ? this.#filled.shift() : undefined;
    const length = Math.max(BLOCK_BYTES, minBytes);
    const plain = oldest?.plain?.length === length ? oldest.plain : new Uint8Array(length);
    oldest?.release();
    this.#block = new Block(this, plain);
    this.#used = 0;
  }

  bytesOf(block: Block): Uint8Array {
    if (block.plain === null) {
      block.plain = new Uint8Array(inflateRawSync(block.compressed!));
      this.releaseLater(block);
    }
    return block.plain;
  }

  /** Calls `one.release` with the next `release`. */
  releaseLater(one: { release(): void }): void {
    this.#read.push(one);
  }

  /** Retains only the compressed bytes. */
  release(): void {
    for (const block of this.#filled.splice(0)) block.release();
    for (const one of this.#read.splice(0)) one.release();
  }
}

export class PackedValue {
  constructor(
    readonly block: Block,
    readonly start: number,
    readonly length: number,
    readonly revision: number,
  ) {}

  /** A copy, because the memory of the block is reused. */
  get bytes(): Uint8Array {
    const { block, length, start } = this;
    return copyShortLived(block.owner.bytesOf(block).subarray(start, start + length));
  }
}
