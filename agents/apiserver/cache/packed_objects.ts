/**
 * The current objects of a resource whose bytes are compressed. Of an object that was neither
 * written nor read since the last `release`, it retains only the position of the bytes.
 */
import { PackedBytes, PackedValue } from "./packed_bytes.ts";
import { StoredObject } from "./stored_object.ts";

/** Writers and watches have read an object after this many further writes. */
const DECODED_WRITES = 2048;

export class PackedObjects {
  readonly bytes: PackedBytes = new PackedBytes();
  readonly #entries = new Map<string, StoredObject | PackedValue>();
  #recent: StoredObject[] = [];
  /** The last written objects, as a ring. */
  readonly #written: StoredObject[] = [];
  #writes = 0;

  get size(): number {
    return this.#entries.size;
  }

  keys(): IterableIterator<string> {
    return this.#entries.keys();
  }

  *values(): IterableIterator<StoredObject> {
    for (const key of this.keys()) yield this.get(key)!;
  }

  get(key: string): StoredObject | undefined {
    const entry = this.#entries.get(key);
    if (!(entry instanceof PackedValue)) return entry;
    const stored = new StoredObject(key, entry, entry.revision);
    this.#entries.set(key, stored);
    this.#recent.push(stored);
    return stored;
  }

  set(key: string, stored: StoredObject): void {
    this.#entries.set(key, stored);
    const place = this.#writes++ % DECODED_WRITES;
    if (place < this.#written.length) this.#pack(this.#written[place]);
    this.#written[place] = stored;
  }

  delete(key: string): void {
    this.#entries.delete(key);
  }

  release(): void {
    this.bytes.release();
    for (const stored of this.#recent.concat(this.#written.splice(0))) this.#pack(stored);
    this.#recent = [];
    this.#writes = 0;
  }

  #pack(stored: StoredObject): void {
    const { key, packed } = stored;
    stored.release();
    if (packed !== null && this.#entries.get(key) === stored) this.#entries.set(key, packed);
  }
}
