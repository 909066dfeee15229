/**
 * The current objects of a resource whose bytes are compressed. Of an object that was neither
 * written nor read since the last `release`, it retains only the position of the bytes.
 */
import { PackedBytes, PackedValue } from "./packed_bytes.ts";
import { StoredObject } from "./stored_object.ts";

export class PackedObjects {
  readonly bytes: PackedBytes = new PackedBytes();
  readonly #entries = new Map<string, StoredObject | PackedValue>();
  #recent: StoredObject[] = [];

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
    this.set(key, stored);
    return stored;
  }

  set(key: string, stored: StoredObject): void {
    this.#entries.set(key, stored);
    this.#recent.push(stored);
  }

  delete(key: string): void {
    this.#entries.delete(key);
  }

  release(): void {
    this.bytes.release();
    for (const stored of this.#recent) {
      const { key, packed } = stored;
      if (packed !== null && this.#entries.get(key) === stored) this.#entries.set(key, packed);
    }
    this.#recent = [];
  }
}
