/** The sources of clusters, and the flags that name them. Every command of the laboratory loads it. */
import { type Connection, loadKubeconfig, usualFiles } from "../../client/kubeconfig/load.ts";
import type { TransportOptions } from "../../client/transport/transport.ts";
import { StartupError } from "../../machine/startup_error.ts";

export type ClusterSource =
  /** @param kubeconfig null = the usual one */
  | { readonly kind: "cluster"; readonly kubeconfig: string | null }
  /** A live cluster whose kubeconfig has been read. */
  | { readonly kind: "connection"; readonly options: TransportOptions; readonly namespace: string }
  | { readonly kind: "snapshot"; readonly file: string }
  | { readonly kind: "manifests"; readonly files: readonly string[] };

/** A recording has the scheduler's rows instead of objects. */
export type Source = ClusterSource | { readonly kind: "recording"; readonly file: string };

export type ConnectionSource = Extract<Source, { kind: "connection" }>;

/** The flags that name a cluster; at most one is set. */
export interface SourceFlags {
  readonly kubeconfig: string | null;
  readonly snapshot: string | null;
  readonly recording: string | null;
  readonly manifests: readonly string[];
  readonly from: string | null;
}

/** Created by `balsa up`. */
const OWN_KUBECONFIG = ".balsa/kubeconfig";

export function sourceOf(flags: Omit<SourceFlags, "from">): Source {
  const { kubeconfig, snapshot, recording, manifests: files } = flags;
  if (snapshot !== null) return { kind: "snapshot", file: snapshot };
  if (recording !== null) return { kind: "recording", file: recording };
  return files.length > 0 ? { kind: "manifests", files } : { kind: "cluster", kubeconfig };
}

/** @param path null = that of KUBECONFIG, of a cluster started here, or kubectl's default */
export function findCluster(path: string | null): Promise<Connection> {
  if (path !== null) return loadKubeconfig({ path });
  const files = Deno.env.get("KUBECONFIG") ? undefined : [OWN_KUBECONFIG, ...usualFiles()];
  return loadKubeconfig({ files });
}

/** As `findCluster`. Errors: rejects with StartupError. */
export async function connectionOf(path: string | null): Promise<ConnectionSource> {
  const found = await findCluster(path);
  if (found.kind === "problem") throw new StartupError(found.message);
  return { ...found, kind: "connection" };
}
