/**
 * A map by the uid of a pod. It consists of several `Map`s, because one with a million entries blocks
 * the thread for a long time when it grows.
 */

const PARTS = 32;

export class ByUid<T> {
  readonly #parts = Array.from({ length: PARTS }, () => new Map<string, T>());
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(uid: string): T | undefined {
    return this.#partOf(uid).get(uid);
  }

  set(uid: string, value: T): void {
    const part = this.#partOf(uid);
    const before = part.size;
    part.set(uid, value);
    this.#size += part.size - before;
  }

  delete(uid: string): void {
    if (this.#partOf(uid).delete(uid)) this.#size--;
  }

  #partOf(uid: string): Map<string, T> {
    const { length } = uid;
    if (length < 2) return this.#parts[0];
    return this.#parts[(7 * uid.charCodeAt(length - 2) + uid.charCodeAt(length - 1)) % PARTS];
  }
}
