/**
 * Store leases for objects that expire, shared by many objects as upstream's lease manager does.
 * Never one lease per object, nor a lease reused for so long that an object outlives its time by
 * more than a minute.
 */
import type { Store } from "../../../store/mod.ts";
import type { Clock } from "../interfaces.ts";

const REUSE_MILLIS = 60_000;
const MAX_OBJECTS = 1000;

export class LeasePool {
  readonly #options: { readonly store: Store; readonly clock: Clock; readonly ttlSeconds: number };
  #current: { id: Promise<bigint>; until: number; objects: number } | null = null;

  /** @param options.ttlSeconds minimum lifetime of objects */
  constructor(
    options: { readonly store: Store; readonly clock: Clock; readonly ttlSeconds: number },
  ) {
    this.#options = options;
  }

  /** A lease that lasts at least the time to live; 0n if the store does not grant one. */
  take(): Promise<bigint> {
    const now = this.#options.clock.nowMillis();
    const current = this.#current;
    if (current !== null && now < current.until && current.objects < MAX_OBJECTS) {
      current.objects++;
      return current.id;
    }
    const id = this.#grant();
    this.#current = { id, until: now + REUSE_MILLIS, objects: 1 };
    return id;
  }

  async #grant(): Promise<bigint> {
    const ttlSeconds = this.#options.ttlSeconds + REUSE_MILLIS / 1000;
    const response = await this.#options.store.leaseGrant({ id: 0n, ttlSeconds });
    if (response.kind === "lease") return response.id;
    // The next object requests another lease.
    this.#current = null;
    return 0n;
  }
}
