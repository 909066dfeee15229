/**
 * Decisions that the API does not show yet: allocations of devices, volumes of claims, victims and
 * nominations. Later decisions count them as facts.
 *
 * A reservation lasts until the API shows the decision (`settle`), or until its last holder has
 * left (`release`). Holders are the pods that need it, and the writes in progress (`retain`).
 */

interface Reservation<T> {
  readonly value: T;
  readonly holders: Set<string>;
}

const NONE: readonly string[] = [];

/** Keys name the objects that are written; pods hold them by uid. */
export class Reservations<T> {
  readonly #byKey = new Map<string, Reservation<T>>();
  readonly #byHolder = new Map<string, Set<string>>();
  readonly #count: (value: T, sign: 1 | -1) => void;
  #writes = 0;

  /** @param count called when a reservation begins (1) and ends (-1) */
  constructor(count: (value: T, sign: 1 | -1) => void = () => {}) {
    this.#count = count;
  }

  get size(): number {
    return this.#byKey.size;
  }

  get(key: string): T | undefined {
    return this.#byKey.get(key)?.value;
  }

  isHolder(uid: string): boolean {
    return this.#byHolder.has(uid);
  }

  /** Makes a pod a holder. An existing reservation keeps its value. */
  reserve(key: string, value: T, uid: string): void {
    if (!this.#byKey.has(key)) {
      this.#byKey.set(key, { value, holders: new Set() });
      this.#count(value, 1);
    }
    this.#byKey.get(key)!.holders.add(uid);
    this.#byHolder.set(uid, (this.#byHolder.get(uid) ?? new Set<string>()).add(key));
  }

  /**
   * Makes a write a holder of a pod's reservations: it can take effect after the pod has left.
   * @returns its `release`
   */
  retain(uid: string): () => boolean {
    const write = `write ${++this.#writes}`;
    for (const key of this.#byHolder.get(uid) ?? NONE) this.reserve(key, this.get(key)!, write);
    return () => this.release(write);
  }

  /** Ends a reservation. @returns its holders */
  settle(key: string): Iterable<string> {
    const reservation = this.#byKey.get(key);
    if (reservation === undefined) return NONE;
    this.#byKey.delete(key);
    for (const uid of reservation.holders) {
      const keys = this.#byHolder.get(uid)!;
      if (keys.size === 1) this.#byHolder.delete(uid);
      else keys.delete(key);
    }
    this.#count(reservation.value, -1);
    return reservation.holders;
  }

  /** Takes a pod out of all its reservations. @returns whether that ended one */
  release(uid: string): boolean {
    const keys = this.size === 0 ? undefined : this.#byHolder.get(uid);
    if (keys === undefined) return false;
    this.#byHolder.delete(uid);
    const before = this.size;
    for (const key of keys) {
      const { holders } = this.#byKey.get(key)!;
      holders.delete(uid);
      if (holders.size === 0) this.settle(key);
    }
    return this.size < before;
  }
}
