/** The cluster that `balsa advise fit --estimate` evaluates: a live one, or a saved one. */
import type { KubeObject } from "../../../api/meta.ts";
import type { Resource } from "../../../api/resource.ts";
import { checkAs } from "../../../api/schema/strict.ts";
import { ApiError, badRequest, invalid } from "../../../api/status.ts";
import type { Client } from "../../../client/client.ts";
import { encodePod, encodeSpec } from "../../../kube_scheduler/encode.ts";
import { runningConfig } from "../../explain/find_explanation.ts";
import { type ClusterSnapshot, readSnapshot } from "../../explain/cluster.ts";
import { EMPTY_POD, type PodSpecRow, Scheduler } from "../../../../scheduler/mod.ts";
import { describeSkipped } from "../../simulation/describe_skipped.ts";
import { readRecording } from "../../sources/files.ts";
import type { RecordedEvent } from "../../simulation/recording/format.ts";
import { type OpenCluster, requireNodes } from "../../sources/read_cluster.ts";

/** A cluster to fit pods into. */
export interface FitCluster {
  readonly snapshot: Pick<ClusterSnapshot, "scheduler" | "rowOf" | "read">;
  /** Returns the object as this cluster would store it. */
  readonly check: (resource: Resource, object: KubeObject) => Promise<KubeObject>;
}

export async function liveCluster(client: Client): Promise<FitCluster> {
  const snapshot = await readSnapshot(client, { config: await runningConfig(client) });
  const check = async (resource: Resource, object: KubeObject) => {
    try {
      return await client.create(resource, object, { dryRun: true });
    } catch (error) {
      // An object that already exists is used as it is in the manifest.
      if (error instanceof ApiError && error.reason === "AlreadyExists") return object;
      throw error;
    }
  };
  return { snapshot, check };
}

/** Errors: rejects with StartupError. */
export async function recordedCluster(file: string): Promise<FitCluster> {
  return { snapshot: atItsEnd((await readRecording(file)).events), check };
}

/** Errors: rejects with StartupError. */
export async function savedCluster(cluster: OpenCluster): Promise<FitCluster> {
  const { name, client, saved = [], skipped } = cluster;
  for (const line of describeSkipped(skipped)) console.error(line);
  requireNodes(name, saved);
  return { snapshot: await readSnapshot(client), check };
}

/** Applies the API's defaults and validation, without the cluster's admission plugins. */
function check(resource: Resource, object: KubeObject): Promise<KubeObject> {
  const draft = structuredClone(object);
  const decoded = checkAs(resource, draft);
  if (decoded.kind === "error") {
    throw badRequest(`${resource.kind} ${object.metadata.name}: ${decoded.message}`);
  }
  const { setDefaults, prepareForCreate, validateCreate, validate } = resource.rules;
  const newUid = () => crypto.randomUUID();
  draft.metadata.uid = newUid();
  setDefaults?.(draft);
  prepareForCreate?.(draft, { nowMillis: Date.now(), newUid });
  const errors = (validateCreate ?? validate)?.(draft) ?? [];
  if (errors.length > 0) throw invalid(resource, object.metadata.name ?? "", errors);
  return Promise.resolve(draft);
}

/** The state at the end of a recording. */
export function atItsEnd(events: readonly RecordedEvent[]): FitCluster["snapshot"] {
  const scheduler = new Scheduler();
  const specs = new Map<number, PodSpecRow>();
  const pods = new Map<string, { readonly name: string; readonly spec: number }>();
  const bound = new Map<string, string>();
  for (const event of events) {
    if (event.kind === "node") scheduler.setNode(event.node, 0);
    else if (event.kind === "nodeGone") scheduler.removeNode(event.name, 0);
    else if (event.kind === "spec") specs.set(event.id, event.spec);
    else if (event.kind === "pod") pods.set(event.uid, event);
    else if (event.kind === "bound") bound.set(event.uid, event.node);
    else if (event.kind === "end") bound.delete(event.uid);
  }
  for (const [uid, nodeName] of bound) {
    const { name, spec } = pods.get(uid)!;
    const template = scheduler.templates.intern(specs.get(spec)!);
    if (nodeName !== "") scheduler.setAssigned({ ...EMPTY_POD, uid, name, template }, nodeName, 0);
  }
  return {
    scheduler,
    read: () => Promise.resolve([]),
    rowOf: (pod) => encodePod(pod, scheduler.templates.intern(encodeSpec(pod))),
  };
}
