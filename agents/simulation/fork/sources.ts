/**
 * Reads the origin of forks: a live cluster, a snapshot, manifests or a recording. Large modules are
 * imported on demand, so that a live cluster gets its requests before they are loaded.
 */
import { namespaces, pods, priorityClasses } from "../../api/resources.ts";
import { createHttpsClient } from "../../client/https.ts";
import { openTransport } from "../../client/transport/https.ts";
import type { TransportOptions } from "../../client/transport/transport.ts";
import type { FileSource } from "./file_sources.ts";
import type { Fork, Rest } from "./fork.ts";
import type { Origin } from "./image.ts";
import { toOrigin } from "./import_objects.ts";
import { type PartlyRead, type Reader, readFirst, readRest } from "./live_source.ts";

export type Source =
  | { readonly kind: "cluster"; readonly options: TransportOptions }
  | FileSource;

/** The objects with which a fork opens, and the reader of the others. */
export interface Beginning {
  readonly origin: Origin;
  /** Absent if the origin is complete. */
  readonly rest?: Rest & { readonly podCount: number };
}

/** Time for the controllers of manifests. */
const START_MILLIS = 5_000;
/** If at most this many objects remain, they are read before the fork opens. */
const FEW_OBJECTS = 1_000;

/** Errors: rejects with StartupError, TextFileError, ApiError. */
export async function readOrigin(source: Source): Promise<Origin> {
  return (await readBeginning(source, Infinity)).origin;
}

/** Errors: as `readOrigin`. */
export async function readBeginning(source: Source, few = FEW_OBJECTS): Promise<Beginning> {
  if (source.kind !== "cluster") {
    const { readFiles } = await import("./file_sources.ts" as string);
    return { origin: await readFiles(source) };
  }
  const { options } = source;
  const [first, version] = await Promise.all([
    withClient(options, (client) => readFirst(client, options.server)),
    versionOf(options),
  ]);
  const read = (signal?: AbortSignal) =>
    withClient(options, (client) => finish(client, first, version), signal);
  const { unfinished, objects } = first;
  const remaining = [...unfinished.values()].reduce((sum, it) => sum + it.remaining, 0);
  if (remaining <= few || remaining === Infinity) return { origin: await read() };
  const podCount = objects.get(pods)!.length + (unfinished.get(pods)?.remaining ?? 0);
  // The other objects can imply more of these.
  const implied = [priorityClasses, ...first.denied!.filter((it) => it === namespaces)];
  const resources = [...unfinished.keys(), ...implied];
  return { origin: toOrigin(first), rest: { resources, podCount, read } };
}

async function finish(client: Reader, first: PartlyRead, version: string): Promise<Origin> {
  const read = await readRest(client, first);
  const { defaultProfileOf } = await import("./earlier_balance.ts" as string);
  return toOrigin({
    ...read,
    scheduler: { profiles: [defaultProfileOf(version)], ...read.scheduler },
  });
}

async function withClient<T>(
  options: TransportOptions,
  work: (client: Reader) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  signal?.throwIfAborted();
  const client = createHttpsClient(options);
  signal?.addEventListener("abort", () => client.close());
  try {
    return await work(client);
  } finally {
    client.close();
  }
}

/** The fork of an origin. The controllers of manifests first create the pods that are missing. */
export async function firstFork({ kind }: Source, origin: Origin, pki: string): Promise<Fork> {
  const { Fork } = await import("./fork.ts" as string) as typeof import("./fork.ts");
  const fork = new Fork(origin, origin.image, pki);
  if (kind !== "manifests") return fork;
  try {
    await fork.advance(START_MILLIS);
    return await fork.fork();
  } finally {
    await fork.close();
  }
}

/** @returns "" if the server does not state it */
async function versionOf(options: TransportOptions): Promise<string> {
  const transport = openTransport(options);
  const request = transport.send<{ gitVersion?: string }>({ method: "GET", path: "/version" });
  const answer = await request.catch(() => null);
  transport.close();
  return answer?.gitVersion ?? "";
}
