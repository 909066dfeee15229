/**
 * Sender and receiver of a snapshot transfer from the leader to a follower. A transfer resumes
 * after a broken connection, and the file is verified before use.
 */
import { findSnapshotDamage, snapshotName } from "../disk/snapshot_file.ts";
import type { Disk, DiskFile, Timer } from "../interfaces.ts";
import type { SnapshotMeta } from "../raft/types.ts";

/** Bytes of one chunk on the wire. */
const CHUNK_BYTES = 256 * 1024;
const INCOMING = ".incoming";

/** Reads a snapshot file for sending; the open file survives its removal. */
export class OutgoingSnapshot {
  readonly size: number;
  readonly #file: DiskFile;
  #offset = 0;

  /** Errors: throws Deno's error if the file does not exist. */
  constructor(disk: Disk, directory: string, meta: SnapshotMeta) {
    this.#file = disk.open(`${directory}/${snapshotName(meta)}`, { create: false });
    this.size = this.#file.size();
  }

  /** The receiver has everything before `offset`. */
  seek(offset: number): void {
    this.#offset = Math.min(offset, this.size);
  }

  /** @returns the next chunk and where it belongs, or null at the end */
  next(): { readonly offset: number; readonly bytes: Uint8Array } | null {
    if (this.#offset >= this.size) return null;
    const bytes = new Uint8Array(Math.min(CHUNK_BYTES, this.size - this.#offset));
    const count = this.#file.readAt(this.#offset, bytes);
    const chunk = { offset: this.#offset, bytes: bytes.subarray(0, count) };
    this.#offset += count;
    return count === 0 ? null : chunk;
  }

  close(): void {
    this.#file.close();
  }
}

/** Removes the files of interrupted transfers of snapshots up to `index`. */
export async function removeIncoming(disk: Disk, directory: string, index: number): Promise<void> {
  for (const name of disk.list(directory)) {
    const isObsolete = name.endsWith(INCOMING) && Number.parseInt(name, 16) <= index;
    if (isObsolete) await disk.removeLarge(`${directory}/${name}`);
  }
  await disk.syncDirectory(directory);
}

/** Receives one snapshot file. */
export class IncomingSnapshot {
  readonly meta: SnapshotMeta;
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #size: number;
  readonly #file: DiskFile;
  #received: number;

  /**
   * @param parts.size of the whole file, bytes
   * Errors: throws Deno's error when the file can't be created.
   */
  constructor(
    parts: {
      readonly disk: Disk;
      readonly directory: string;
      readonly meta: SnapshotMeta;
      readonly size: number;
    },
  ) {
    const { disk, directory, meta, size } = parts;
    this.meta = meta;
    this.#disk = disk;
    this.#directory = directory;
    this.#size = size;
    const own = snapshotName(meta) + INCOMING;
    for (const name of disk.list(directory)) {
      if (name.endsWith(INCOMING) && name !== own) disk.remove(`${directory}/${name}`);
    }
    this.#file = disk.open(`${directory}/${own}`, { create: true });
    if (this.#file.size() > size) this.#file.truncate(0);
    this.#received = this.#file.size();
  }

  /** Bytes that need not be sent again. */
  get received(): number {
    return this.#received;
  }

  /**
   * Writes one chunk. @returns false when it does not belong here
   * Errors: throws Deno's error.
   */
  write(offset: number, bytes: Uint8Array): boolean {
    if (offset !== this.#received || offset + bytes.length > this.#size) return false;
    this.#file.writeAt(offset, bytes);
    this.#received += bytes.length;
    return true;
  }

  /**
   * Syncs, verifies and names the file.
   * @returns null, or why the file is unusable; it is deleted then
   * Errors: rejects with Deno's error.
   */
  async finish(timer: Timer): Promise<string | null> {
    const path = this.#file.path;
    await this.#file.sync("large");
    this.#file.close();
    const problem = this.#received === this.#size
      ? await findSnapshotDamage({ disk: this.#disk, timer }, path, this.meta)
      : `${this.#received} of ${this.#size} bytes arrived`;
    if (problem !== null) {
      this.#disk.remove(path);
      return problem;
    }
    this.#disk.rename(path, `${this.#directory}/${snapshotName(this.meta)}`);
    await this.#disk.syncDirectory(this.#directory);
    return null;
  }

  /** The connection broke; the received part is kept for the next attempt. */
  suspend(): void {
    this.#file.close();
  }
}
