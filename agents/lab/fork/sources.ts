/**
 * Reads the origin of forks: a live cluster, a snapshot, manifests or a recording. Large modules are
 * imported on demand, so that a live cluster gets its requests before they are loaded.
 */
import type { TransportOptions } from "../../client/transport/transport.ts";
import type { FileSource } from "./file_sources.ts";
import type { Fork, Rest } from "./fork.ts";
import type { Origin } from "./image.ts";
import type { LiveOrigin } from "./live_origin.ts";

export type Source =
  | { readonly kind: "cluster"; readonly options: TransportOptions }
  | FileSource;

/** The flags that name a cluster; at most one is set. */
export interface SourceFlags {
  readonly kubeconfig: string | null;
  readonly snapshot: string | null;
  readonly recording: string | null;
  readonly manifests: readonly string[];
  readonly from: string | null;
}

/** The objects with which a fork opens, and the reader of the others. */
export interface Beginning {
  readonly origin: Origin;
  /** Absent if the origin is complete. */
  readonly rest?: Rest & { readonly podCount: number };
}

/** Time for the controllers of manifests. */
const START_MILLIS = 5_000;

/** @returns null if the flags name no files */
export function fileSourceOf(
  { snapshot, recording, manifests }: Omit<SourceFlags, "from">,
): FileSource | null {
  if (snapshot !== null) return { kind: "snapshot", file: snapshot };
  if (recording !== null) return { kind: "recording", file: recording };
  return manifests.length > 0 ? { kind: "manifests", files: manifests } : null;
}

/** Errors: rejects with StartupError, TextFileError, ApiError. */
export async function readOrigin(source: Source): Promise<Origin> {
  if (source.kind !== "cluster") {
    const { readFiles } = await import("./file_sources.ts");
    return await readFiles(source);
  }
  const { beginLive } = await import("./live_origin.ts");
  return await withDefaultProfile((await beginLive(source.options, Infinity)).first);
}

/** Gives the first profile the plugins of the cluster's release. */
export async function withDefaultProfile({ origin, version }: LiveOrigin): Promise<Origin> {
  const { defaultProfileOf } = await import("./earlier_balance.ts");
  const [first, ...others] = origin.scheduler.profiles!;
  const profiles = [{ ...defaultProfileOf(version), ...first }, ...others];
  return { ...origin, scheduler: { ...origin.scheduler, profiles } };
}

/** The fork of an origin. The controllers of manifests first create the pods that are missing. */
export async function firstFork(
  { kind }: Pick<Source, "kind">,
  origin: Origin,
  pki: string,
): Promise<Fork> {
  const { Fork } = await import("./fork.ts");
  const fork = new Fork(origin, origin.image, pki);
  if (kind !== "manifests") return fork;
  try {
    await fork.advance(START_MILLIS);
    return await fork.fork();
  } finally {
    await fork.close();
  }
}
