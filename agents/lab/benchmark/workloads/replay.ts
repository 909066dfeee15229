/** Creates the nodes and pods of a trace at their times. */
import type { PodSpecRow } from "../../../../scheduler/mod.ts";
import { nodes } from "../../../api/resources.ts";
import { ApiError } from "../../../api/status.ts";
import type { Client } from "../../../client/client.ts";
import { type Clock, sleep } from "../../../machine/clock.ts";
import type { NodeChange, SimulatedPod, Workload as Trace } from "../../simulation/workload.ts";
import type { Addressing } from "../profiles/addressing.ts";
import { endingAfter } from "./job_objects.ts";
import { inParallel, type ObjectWriter } from "./object_writer.ts";
import { nodeTemplateOf, objectName, podTemplateOf } from "./trace_objects.ts";
import type { Replay, Template } from "./workload.ts";

export interface ReplayDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly addressing: Addressing;
  readonly writer: ObjectWriter;
}

const MERGE = "application/merge-patch+json";

export function namespacesOf({ pods }: Trace): string[] {
  return [...new Set(pods.map(({ spec }) => spec.namespace))];
}

/** Time from the first arrival to the last. */
export function lengthMillisOf({ pods }: Trace): number {
  return pods.at(-1)!.arrivalMillis - pods[0].arrivalMillis;
}

export function createTraceNodes(trace: Trace, writer: ObjectWriter, clock: Clock): Promise<void> {
  return inParallel(
    trace.nodes.length,
    (i) => writer.create(nodeTemplateOf(trace.nodes[i], clock.nowMillis())),
  );
}

/** Resolves when the last pod was created; later changes of nodes are omitted. */
export async function replayTrace({ trace, speed }: Replay, deps: ReplayDeps): Promise<void> {
  const { clock } = deps;
  const { pods, nodeChanges = [] } = trace;
  const startMillis = clock.nowMillis() - pods[0].arrivalMillis / speed;
  const create = podCreator(trace, speed, deps);
  for (let [pod, change] = [0, 0]; pod < pods.length;) {
    const nextMillis = Math.min(pods[pod].arrivalMillis, nodeChanges[change]?.atMillis ?? Infinity);
    const leftMillis = startMillis + nextMillis / speed - clock.nowMillis();
    if (leftMillis > 0) await sleep(clock, leftMillis);
    const dueMillis = Math.max(nextMillis, (clock.nowMillis() - startMillis) * speed);
    while (nodeChanges[change]?.atMillis <= dueMillis) {
      await changeNode(nodeChanges[change++], deps);
    }
    const first = pod;
    while (pods[pod]?.arrivalMillis <= dueMillis) pod++;
    await inParallel(pod - first, (i) => create(first + i));
  }
}

/** @returns creates the pod with an index; the first pod of a gang also creates the gang */
function podCreator(
  { pods }: Trace,
  speed: number,
  { addressing, writer }: Pick<ReplayDeps, "addressing" | "writer">,
): (index: number) => Promise<unknown> {
  const members = Map.groupBy(pods, ({ gang }) => gang);
  const singles = new Map<PodSpecRow, Template>();
  const gangs = new Map<string, Promise<unknown>>();
  const templateOf = async ({ spec, gang: name }: SimulatedPod) => {
    const { namespace } = spec;
    if (name === undefined) {
      if (!singles.has(spec)) singles.set(spec, addressing.pod(podTemplateOf(spec), namespace));
      return singles.get(spec)!;
    }
    const gang = { name: objectName(name), size: members.get(name)!.length };
    const template = podTemplateOf(spec);
    if (!gangs.has(name)) gangs.set(name, writer.createGang(template, namespace, gang));
    await gangs.get(name);
    return addressing.pod(template, namespace, gang);
  };
  return async (index) => {
    const { durationMillis, spec: { namespace } } = pods[index];
    const template = await templateOf(pods[index]);
    const pod = durationMillis === null ? template : endingAfter(template, durationMillis / speed);
    return await writer.create(pod, { namespace, name: `pod-${index}` });
  };
}

async function changeNode(change: NodeChange, { client, clock, writer }: ReplayDeps) {
  const name = objectName(change.name);
  if (change.node === null) {
    return await writer.delete({ apiVersion: "v1", kind: "Node", metadata: { name } });
  }
  const node = nodeTemplateOf(change.node, clock.nowMillis());
  try {
    await writer.create(node);
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 409) throw error;
    await client.patch(nodes, { name }, { type: MERGE, body: node });
    await client.patch(nodes, { name, subresource: "status" }, { type: MERGE, body: node });
  }
}
