/**
 * Limits the writes that a component of a run has in flight on a given cluster. kube-apiserver queues no requests
 * of administrators, and ends the watches that it can't serve meanwhile, so that the run would
 * measure its own retries.
 */
import type { Client } from "../../client/client.ts";

const WRITES: ReadonlySet<PropertyKey> = new Set(["create", "update", "patch", "delete"]);

/** Further writes wait in order; reads and watches don't wait. */
export function limitWrites(client: Client, limit: number): Client {
  const waiting: (() => void)[] = [];
  let free = limit;
  const inTurn = async (write: () => Promise<unknown>) => {
    if (free > 0) free--;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await write();
    } finally {
      if (waiting.length > 0) waiting.shift()!();
      else free++;
    }
  };
  return new Proxy(client, {
    get(target, key) {
      const method = Reflect.get(target, key)?.bind(target);
      return WRITES.has(key) ? (...args: unknown[]) => inTurn(() => method(...args)) : method;
    },
  });
}
