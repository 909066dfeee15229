/**
 * Applies each version of a shared value on one server, and reports this, as commands wait for it.
 */
import type { Store } from "../../../store/mod.ts";
import { followKey } from "../storage/follow_key.ts";
import { systemClock } from "../../machine/clock.ts";
import type { Log } from "../../machine/log.ts";
import { digestIn } from "./sealed_value.ts";
import { encode, serversOf } from "./shared_keys.ts";

/** Time to live of a server's entry in the store. */
const RECORD_SECONDS = 60;

interface Following {
  readonly store: Store;
  readonly key: string;
  /** Version that this server already uses; null = none. */
  readonly current: string | null;
  /** Applies a version. Errors are logged, and it is called again. */
  readonly take: (stored: string) => Promise<void>;
  readonly log: Log;
}

/** @returns stops it */
export function followValue({ key, log, store, take, ...first }: Following): () => void {
  const id = crypto.randomUUID();
  let current = first.current;
  return followKey({ store, log, clock: systemClock }, key, async (kv) => {
    if (kv === undefined) return;
    const text = new TextDecoder().decode(kv.value);
    if (text !== current) await take(text);
    current = text;
    await acknowledge(store, serversOf(key).prefix + id, digestIn(text));
  });
}

async function acknowledge(store: Store, key: string, digest: string): Promise<void> {
  const lease = await store.leaseGrant({ id: 0n, ttlSeconds: RECORD_SECONDS });
  if (lease.kind !== "lease") return;
  await store.put({ kind: "put", key: encode(key), value: encode(digest), lease: lease.id });
}
