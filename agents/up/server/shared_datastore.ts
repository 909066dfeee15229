/**
 * Servers that share an external datastore, such as etcd, and one CA. All but the first need a
 * token, with which they get the cluster's keys. A datastore that has a cluster does not get a
 * second one.
 */
import { join } from "node:path";
import { denoDeps, openRemoteStore, type RemoteStoreConfig } from "../../../store/client.ts";
import { encodeKey, encodePrefixEnd, REGISTRY_ROOT } from "../../apiserver/registry.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { unansweredDatastore } from "../datastore/remote_datastore.ts";
import { fetchServerKeys } from "./join_group.ts";
import { type JoinFlags, readJoining } from "./joining.ts";
import { writeServerKeys } from "./server_keys.ts";

/** Errors: rejects with StartupError. */
export async function joinSharedDatastore(
  flags: JoinFlags & { readonly dataDir: string },
  datastore: RemoteStoreConfig,
): Promise<void> {
  // Belongs to an earlier store in this directory; commands would connect to it.
  await Deno.remove(join(flags.dataDir, "store.sock")).catch(() => {});
  const pkiDirectory = join(flags.dataDir, "pki");
  const isMember = await Deno.stat(join(pkiDirectory, "ca.key")).then(() => true, () => false);
  if (isMember) return;
  if (flags.server !== null || flags.token !== null || flags.tokenFile !== null) {
    const keys = await fetchServerKeys(await readJoining(flags));
    if (keys.endpoints.length === 0) return await writeServerKeys(pkiDirectory, keys);
    throw new StartupError(
      "the servers of that cluster use their built-in store",
      "start this one without --datastore-endpoint",
    );
  }
  if (await hasCluster(datastore)) {
    throw new StartupError(
      "this datastore already contains a cluster",
      "join it with the command that balsa token create --role server prints on one of its servers",
    );
  }
}

/** Errors: rejects with StartupError if the datastore can't be read: it must not count as empty. */
async function hasCluster(datastore: RemoteStoreConfig): Promise<boolean> {
  const store = await openRemoteStore(datastore, denoDeps({ logLevel: "error" }));
  if (!("put" in store)) throw unansweredDatastore(datastore, store);
  const prefix = { key: encodeKey(REGISTRY_ROOT), rangeEnd: encodePrefixEnd(REGISTRY_ROOT) };
  const found = await store.range({ kind: "range", ...prefix, limit: 1, keysOnly: true });
  await store.close();
  if (found.kind !== "range") throw unansweredDatastore(datastore, found);
  return found.kvs.length > 0;
}
