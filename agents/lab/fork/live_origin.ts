/** The origin of a live cluster, as plain data that one thread can send to another. */
import { namespaces, pods, priorityClasses } from "../../api/resources.ts";
import { createHttpsClient } from "../../client/https.ts";
import { openTransport } from "../../client/transport/https.ts";
import type { TransportOptions } from "../../client/transport/transport.ts";
import type { Origin } from "./image.ts";
import { toOrigin } from "./import_objects.ts";
import { type Reader, readFirst, readRest } from "./live_source.ts";

export interface LiveOrigin {
  readonly origin: Origin;
  /** The release whose default profile schedules its pods; "" = the origin's profiles apply. */
  readonly version: string;
  /** Absent if the origin is complete. */
  readonly missing?: { readonly plurals: readonly string[]; readonly podCount: number };
}

/**
 * @param few if at most this many objects remain after the first step, `first` has them too
 * @returns the objects with which a fork opens, and the reader of the complete origin
 * Errors: both reject with StartupError, ApiError.
 */
export async function beginLive(
  options: TransportOptions,
  few: number,
): Promise<{ readonly first: LiveOrigin; readonly finish: () => Promise<LiveOrigin> }> {
  const [read, reported] = await Promise.all([
    withClient(options, (client) => readFirst(client, options.server)),
    versionOf(options),
  ]);
  const version = read.scheduler?.profiles === undefined ? reported : "";
  const finish = async () => {
    const origin = toOrigin(await withClient(options, (client) => readRest(client, read)));
    return { origin, version };
  };
  const { unfinished, objects } = read;
  const remaining = [...unfinished.values()].reduce((sum, it) => sum + it.remaining, 0);
  if (remaining <= few || remaining === Infinity) return { first: await finish(), finish };
  const podCount = objects.get(pods)!.length + (unfinished.get(pods)?.remaining ?? 0);
  // The other objects can imply more of these.
  const implied = [priorityClasses, ...read.denied!.filter((it) => it === namespaces)];
  const plurals = [...unfinished.keys(), ...implied].map(({ plural }) => plural);
  return { first: { origin: toOrigin(read), version, missing: { plurals, podCount } }, finish };
}

async function withClient<T>(
  options: TransportOptions,
  work: (client: Reader) => Promise<T>,
): Promise<T> {
  const client = createHttpsClient(options);
  try {
    return await work(client);
  } finally {
    client.close();
  }
}

/** @returns "" if the server does not state it */
async function versionOf(options: TransportOptions): Promise<string> {
  const transport = openTransport(options);
  const request = transport.send<{ gitVersion?: string }>({ method: "GET", path: "/version" });
  const response = await request.catch(() => null);
  transport.close();
  return response?.gitVersion ?? "";
}
