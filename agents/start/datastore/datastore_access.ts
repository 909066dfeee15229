/**
 * Connects administrative commands to a server's datastore: the built-in store through its socket,
 * a shared etcd with the settings that the server saved in its data directory.
 */
import { join, resolve } from "node:path";
import type { RemoteStoreConfig } from "../../../store/client.ts";
import { writeUnlessFull } from "../files/data_directory.ts";
import { nullIfMissing } from "../../../store/base/files/text_file.ts";
import { type DatastoreTlsFlags, readDatastoreTls } from "./datastore_tls.ts";

/** Contains paths of keys, which are not copied. */
const FILE = "datastore.json";

export interface SharedDatastore extends DatastoreTlsFlags {
  readonly datastoreEndpoint: readonly string[];
  /** UID of the cluster's namespace `kube-system`; earlier releases did not record it. */
  readonly clusterUid?: string;
}

/** Records the external datastore with which a server has started. */
export async function noteDatastore(
  { dataDir, ...flags }: Partial<SharedDatastore> & { readonly dataDir: string },
  clusterUid: string | undefined,
): Promise<void> {
  const whole = (file?: string | null) => file ? resolve(file) : null;
  const noted: SharedDatastore = {
    datastoreEndpoint: flags.datastoreEndpoint ?? [],
    datastoreCafile: whole(flags.datastoreCafile),
    datastoreCertfile: whole(flags.datastoreCertfile),
    datastoreKeyfile: whole(flags.datastoreKeyfile),
    clusterUid,
  };
  await writeUnlessFull(join(dataDir, FILE), JSON.stringify(noted));
}

/** @returns null if the server uses its built-in store */
export async function notedDatastore(dataDir: string): Promise<SharedDatastore | null> {
  const text = await Deno.readTextFile(join(dataDir, FILE)).catch(nullIfMissing);
  return text === null ? null : JSON.parse(text);
}

/**
 * @returns null if the server uses its built-in store.
 * Errors: rejects with StartupError.
 */
export async function sharedDatastore(dataDir: string): Promise<RemoteStoreConfig | null> {
  const noted = await notedDatastore(dataDir);
  if (noted === null) return null;
  return { endpoints: noted.datastoreEndpoint, tls: await readDatastoreTls(noted) };
}
