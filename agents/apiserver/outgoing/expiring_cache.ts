/**
 * Caches responses for a limited time, and merges equal requests that run at the same time.
 * Failures are not cached. The number of entries and the total length of keys are limited.
 */

/** Keys contain text of requests, which can take megabytes. */
const MAX_KEY_CHARS = 4 * 1024 * 1024;

export class ExpiringCache<T> {
  readonly #entries = new Map<string, { readonly value: T; readonly untilMillis: number }>();
  readonly #pending = new Map<string, Promise<T>>();
  readonly #nowMillis: () => number;
  readonly #limit: number;
  #keyChars = 0;

  constructor(nowMillis: () => number, limit = 4096) {
    this.#nowMillis = nowMillis;
    this.#limit = limit;
  }

  /** The cached value, unless it has expired. */
  peek(key: string): T | undefined {
    const found = this.#entries.get(key);
    if (found === undefined) return undefined;
    if (found.untilMillis > this.#nowMillis()) return found.value;
    this.#delete(key);
    return undefined;
  }

  /**
   * @param find called once for concurrent requests
   * @param ttlMillis lifetime of the value; 0 = not cached
   * Errors: rejects as `find` does.
   */
  get(key: string, find: () => Promise<T>, ttlMillis: (value: T) => number): T | Promise<T> {
    const known = this.peek(key);
    if (known !== undefined) return known;
    const waiting = this.#pending.get(key);
    if (waiting !== undefined) return waiting;
    const response = find().then((value) => {
      this.#keep(key, value, ttlMillis(value));
      return value;
    }).finally(() => this.#pending.delete(key));
    this.#pending.set(key, response);
    return response;
  }

  #keep(key: string, value: T, ttlMillis: number): void {
    if (ttlMillis <= 0 || key.length > MAX_KEY_CHARS) return;
    this.#delete(key);
    // The oldest entry is deleted first.
    while (this.#entries.size >= this.#limit || this.#keyChars + key.length > MAX_KEY_CHARS) {
      this.#delete(this.#entries.keys().next().value!);
    }
    this.#keyChars += key.length;
    this.#entries.set(key, { value, untilMillis: this.#nowMillis() + ttlMillis });
  }

  #delete(key: string): void {
    if (this.#entries.delete(key)) this.#keyChars -= key.length;
  }
}
