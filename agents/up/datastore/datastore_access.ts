/**
 * Connects administrative commands to a server's datastore: the built-in store through its socket,
 * a shared etcd with the settings that the server saved in its data directory.
 */
import { join, resolve } from "node:path";
import type { RemoteStoreConfig } from "../../../store/client.ts";
import { writeSecret } from "../../apiserver/auth/ca.ts";
import { nullIfMissing } from "../../machine/text_file.ts";
import { type DatastoreTlsFlags, readDatastoreTls } from "./datastore_tls.ts";

/** Contains paths of keys, which are not copied. */
const FILE = "datastore.json";

type SharedDatastore = DatastoreTlsFlags & { readonly datastoreEndpoint: readonly string[] };

/** Records the server's datastore at its start. */
export async function noteDatastore(dataDir: string, flags: SharedDatastore): Promise<void> {
  const path = join(dataDir, FILE);
  if (flags.datastoreEndpoint.length === 0) {
    return void await Deno.remove(path).catch(nullIfMissing);
  }
  const whole = (file: string | null) => file === null ? null : resolve(file);
  const noted: SharedDatastore = {
    datastoreEndpoint: flags.datastoreEndpoint,
    datastoreCafile: whole(flags.datastoreCafile),
    datastoreCertfile: whole(flags.datastoreCertfile),
    datastoreKeyfile: whole(flags.datastoreKeyfile),
  };
  await writeSecret(path, JSON.stringify(noted));
}

/**
 * @returns null if the server uses its built-in store.
 * Errors: rejects with StartupError.
 */
export async function sharedDatastore(dataDir: string): Promise<RemoteStoreConfig | null> {
  const text = await Deno.readTextFile(join(dataDir, FILE)).catch(nullIfMissing);
  if (text === null) return null;
  const noted = JSON.parse(text) as SharedDatastore;
  return { endpoints: noted.datastoreEndpoint, tls: await readDatastoreTls(noted) };
}
