/** Opens a cluster for reading: a live one, an etcd snapshot, or exported objects. */
import type { Client } from "../../client/client.ts";
import { createHttpsClient } from "../../client/https.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { readTextFile } from "../../machine/text_file.ts";
import { findCluster } from "../explain/command.ts";
import { openExportedCluster, openSavedCluster, type SavedCluster } from "./saved_cluster.ts";
import type { ManifestFile } from "./traces/manifests.ts";

export type ClusterSource =
  /** @param kubeconfig null = the usual kubeconfig of kubectl */
  | { readonly kind: "cluster"; readonly kubeconfig: string | null }
  | { readonly kind: "snapshot"; readonly file: string }
  | { readonly kind: "manifests"; readonly files: readonly string[] };

export interface OpenCluster extends SavedCluster {
  /** Absent for a saved cluster; `namespace` is that of the kubeconfig. */
  readonly live?: { readonly client: Client; readonly namespace: string };
}

const MAX_MANIFEST_BYTES = 1024 * 2 ** 20;

/** Errors: rejects with StartupError, TextFileError, ApiError, SyntaxError. */
export async function readCluster<T>(
  source: ClusterSource,
  read: (cluster: OpenCluster) => Promise<T>,
): Promise<T> {
  if (source.kind === "snapshot") return await read(openSavedCluster(source.file));
  if (source.kind === "manifests") {
    return await read(openExportedCluster(await readManifestFiles(source.files)));
  }
  const connection = await findCluster(source.kubeconfig ?? undefined);
  if (connection.kind === "problem") throw new StartupError(connection.message);
  const client = createHttpsClient(connection.options);
  try {
    return await read({ client, skipped: [], live: { client, namespace: connection.namespace } });
  } finally {
    client.close();
  }
}

/** Errors: rejects with TextFileError. */
export function readManifestFiles(names: readonly string[]): Promise<ManifestFile[]> {
  return Promise.all(names.map(async (name) => ({
    name,
    text: await readTextFile(name, { limitBytes: MAX_MANIFEST_BYTES }),
  })));
}
