/** Publishes a shared value to all servers, and waits until they use it. */
import { join } from "node:path";
import { denoDeps, openRemoteStore } from "../../../store/client.ts";
import type { Store } from "../../../store/mod.ts";
import { leases } from "../../api/resources.ts";
import type { Client } from "../../client/client.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { sharedDatastore } from "../../up/datastore/datastore_access.ts";
import { administer, isFresh, listMembers } from "../administration.ts";
import { storeSocket } from "../../up/datastore/store_socket.ts";
import { digestIn, sealValue } from "../../apiserver/shared_values/sealed_value.ts";
import { encode, reasonOf, serversOf } from "../../apiserver/shared_values/shared_keys.ts";

/** A server that does not respond in this time is down; it applies the value at its next start. */
const TIMEOUT_MILLIS = 15_000;
const POLL_MILLIS = 100;
export const AGAIN = "run this command again to resume it";

/** Connections and files for commands of a server's administrator. */
export interface Access {
  readonly store: Store;
  readonly client: Client;
  readonly dataDir: string;
  /** True if the servers share a datastore, instead of having a store member each. */
  readonly isShared: boolean;
}

/** Errors: rejects with StartupError. */
export async function shareValue(
  { client, dataDir, isShared, store }: Access,
  key: string,
  text: string,
): Promise<void> {
  const value = await sealValue(text, join(dataDir, "pki"));
  const put = await store.put({ kind: "put", key: encode(key), value: encode(value) });
  if (put.kind !== "put") throw unanswered(reasonOf(put));
  const members = isShared ? await countApiServers(client) : (await listMembers(dataDir)).length;
  const deadline = performance.now() + TIMEOUT_MILLIS;
  for (;;) {
    const ready = await countServers(store, key, digestIn(value));
    if (ready >= members) return;
    if (performance.now() > deadline) {
      if (ready > 0) return;
      throw new StartupError("no server has applied the change", `see its log; ${AGAIN}`);
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MILLIS));
  }
}

/** Servers that share an etcd are not store members; each renews a Lease. */
async function countApiServers(client: Client): Promise<number> {
  const { items } = await client.list(leases, {
    namespace: "kube-system",
    labelSelector: "apiserver.kubernetes.io/identity=kube-apiserver",
  });
  return Math.max(1, items.filter(isFresh).length);
}

async function countServers(store: Store, key: string, digest: string): Promise<number> {
  const { end, prefix } = serversOf(key);
  const response = await store.range({ kind: "range", key: encode(prefix), rangeEnd: encode(end) });
  if (response.kind !== "range") throw unanswered(reasonOf(response));
  return response.kvs.filter(({ value }) => new TextDecoder().decode(value) === digest).length;
}

export function unanswered(reason: string): StartupError {
  return new StartupError(`the store does not respond: ${reason}`, AGAIN);
}

/** Errors: rejects with StartupError, and as `use` does. */
export function withStore<T>(
  given: string | null,
  use: (access: Access) => Promise<T>,
): Promise<T> {
  return administer(given, async ({ client, dataDir }) => {
    const shared = await sharedDatastore(dataDir);
    const config = shared ?? { endpoints: [`unix://${storeSocket(dataDir)}`] };
    const store = await openRemoteStore(config, denoDeps({ logLevel: "error" }));
    if (!("put" in store)) {
      if (shared !== null) throw unanswered(`${shared.endpoints.join(", ")}: ${reasonOf(store)}`);
      throw new StartupError(
        `no cluster with a built-in store uses ${dataDir}`,
        "start it with balsa server, or balsa up",
      );
    }
    try {
      return await use({ store, client, dataDir, isShared: shared !== null });
    } finally {
      await store.close();
    }
  });
}
