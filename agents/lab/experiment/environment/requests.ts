/** PURE. The lines that an agent sends to `balsa experiment env`. */
import { PLACEMENTS } from "../../../../scheduler/mod.ts";
import { type Call, parseMessage } from "../../../kube_scheduler/policy/process/messages.ts";
import type { EpisodeWorkload } from "./episode.ts";
import type { QueueSettings } from "./queue_episode.ts";

export interface Reset {
  readonly sampling: EpisodeWorkload;
  readonly seed: number;
  /** null = the agent only chooses nodes. */
  readonly queue: QueueSettings | null;
}

export type Action =
  | { readonly node: number }
  | { readonly calls: readonly Call[] }
  | { readonly result: unknown };

/** The error for other lines, by interface. */
export const EXPECTED = {
  node: 'expected {"node":INDEX} or {"reset":{"seed":42}}',
  queue: 'expected {"calls":[[NAME,ARGUMENT…]…]}, {"result":null} or {"reset":{"seed":42}}',
} as const;

const MEMBERS = ["reset", "node", "calls", "result"];
const RESET_MEMBERS = ["seed", "workload", "interface", "placement", "oracle"];

type Members = Readonly<Record<string, unknown>>;
type Invalid = { readonly error: string };

export function parseRequest(
  line: string,
  workloads: ReadonlyMap<string, EpisodeWorkload>,
): Reset | Action | Invalid {
  let request: Members;
  try {
    request = Object(parseMessage(line));
  } catch {
    return { error: "the line is not JSON" };
  }
  const unknown = findUnknown(request, MEMBERS);
  if (unknown !== null) return unknown;
  if (Object.keys(request).length > 1) return { error: `send only one of ${MEMBERS.join(", ")}` };
  const { reset, node, calls } = request;
  if (reset) return parseReset(Object(reset), workloads);
  if (Number.isInteger(node)) return { node: node as number };
  if ("result" in request) return { result: null };
  if (calls === undefined) return { error: EXPECTED.node };
  return Array.isArray(calls) && calls.every(Array.isArray)
    ? { calls: calls as unknown as Call[] }
    : { error: EXPECTED.queue };
}

function parseReset(
  reset: Members,
  workloads: ReadonlyMap<string, EpisodeWorkload>,
): Reset | Invalid {
  const unknown = findUnknown(reset, RESET_MEMBERS);
  if (unknown !== null) return unknown;
  const names = [...workloads.keys()];
  const { seed = 42, workload = names[0], interface: kind = "node", placement, oracle } = reset;
  const sampling = workloads.get(workload as string);
  if (sampling === undefined) return { error: `workload must be one of ${names.join(", ")}` };
  if (typeof seed !== "number" || seed !== seed >>> 0) {
    return { error: "seed must be a whole number from 0 to 4294967295" };
  }
  if (kind === "node" && (placement ?? oracle) === undefined) {
    return { sampling, seed, queue: null };
  }
  if (kind !== "queue") {
    return { error: 'interface must be "node" or "queue"; placement and oracle need "queue"' };
  }
  const placements = PLACEMENTS.map(({ name }) => name);
  if (placement !== undefined && !placements.includes(placement as string)) {
    return { error: `placement must be one of ${placements.join(", ")}` };
  }
  if (typeof (oracle ?? false) !== "boolean") return { error: "oracle must be true or false" };
  return { sampling, seed, queue: { placement, oracle } as QueueSettings };
}

function findUnknown(object: Members, known: readonly string[]): Invalid | null {
  const name = Object.keys(object).find((it) => !known.includes(it));
  if (name === undefined) return null;
  return { error: `unknown member ${JSON.stringify(name)}; there are ${known.join(", ")}` };
}
