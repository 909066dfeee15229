/** `balsa advise fit --estimate`: the scheduler alone places the pod templates of manifests. */
import type { KubeObject } from "../../../api/meta.ts";
import { podGroups, priorityClasses, resources } from "../../../api/resources.ts";
import type { Pod, PodGroup } from "../../../api/types.ts";
import { encodeGroup } from "../../../kube_scheduler/encode.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import { objectsIn } from "../../../api/text/manifest_objects.ts";
import { isController, type ManifestFile, podsOf } from "../../simulation/traces/manifests.ts";
import { type SourceFlags, sourceOf } from "../../sources/source.ts";
import { readCluster } from "../../sources/read_cluster.ts";
import { nameOf } from "../../fork/image.ts";
import { createdPod } from "../created_pod.ts";
import { type FitCluster, liveCluster, recordedCluster, savedCluster } from "./clusters.ts";
import { type Fit, fit, type WantedPods } from "./fit.ts";

export interface FitOptions extends SourceFlags {
  /** Paths of manifests. */
  readonly files: readonly string[];
  readonly namespace: string | null;
}

/** Errors: rejects with StartupError, TextFileError, ApiError. */
export async function estimateFit(manifests: string, options: FitOptions): Promise<Fit[]> {
  const files = [{ name: options.files.join(", "), text: manifests }];
  const { namespace } = options;
  const source = sourceOf(options);
  if (source.kind === "recording") {
    return await fitManifests(await recordedCluster(source.file), files, namespace ?? "default");
  }
  return await readCluster(source, async ({ live, ...saved }) => {
    const cluster = await (live ? liveCluster(live.client) : savedCluster(saved));
    return await fitManifests(cluster, files, namespace ?? live?.namespace ?? "default");
  });
}

/** Errors: rejects with StartupError, ApiError, SyntaxError. */
export async function fitManifests(
  cluster: FitCluster,
  files: readonly ManifestFile[],
  namespace: string,
): Promise<Fit[]> {
  const { scheduler, read } = cluster.snapshot;
  const classes = await read(priorityClasses);
  const wanted: WantedPods[] = [];
  for (const { name: file, text } of files) {
    for (const { object } of objectsIn(file, text)) {
      const isGroup = object.kind === podGroups.kind;
      if (!isGroup && object.kind !== "Pod" && !isController(object.kind)) continue;
      const checked = await checkObject(cluster, object, namespace);
      if (!isGroup) wanted.push(wantedOf(cluster, checked, classes));
      else scheduler.setGroup(nameOf(checked), encodeGroup(checked as PodGroup), 0);
    }
  }
  if (wanted.length === 0) {
    throw new StartupError(
      `${files.map(({ name }) => name).join(", ")}: no Pod, and no controller that creates pods`,
    );
  }
  if (wanted.some(({ pods }) => pods.some(({ group }) => group !== ""))) {
    for (const group of await read<PodGroup>(podGroups)) {
      scheduler.setGroup(nameOf(group), encodeGroup(group), 0);
    }
  }
  return fit(scheduler, joinGroups(wanted));
}

function checkObject(
  { check }: FitCluster,
  object: KubeObject,
  namespace: string,
): Promise<KubeObject> {
  const { kind, apiVersion, metadata } = object;
  const resource = resources.find((it) =>
    it.kind === kind && apiVersion === (it.group === "" ? it.version : `${it.group}/${it.version}`)
  );
  if (resource === undefined) throw new StartupError(`${kind} of ${apiVersion} is not known`);
  return check(resource, {
    ...object,
    metadata: { ...metadata, namespace: metadata?.namespace || namespace },
  });
}

function wantedOf(
  { snapshot }: FitCluster,
  object: KubeObject,
  classes: readonly KubeObject[],
): WantedPods {
  const { count, atOnce, pod } = object.kind === "Pod"
    ? { count: 1, atOnce: 1, pod: object as Pod }
    : podsOf(object);
  const name = `${object.kind} ${object.metadata.name}`;
  const { spec, ...created } = createdPod(pod, classes);
  const row = snapshot.rowOf({ ...created, spec: { ...spec, nodeName: undefined } }, true);
  return {
    name,
    schedulerName: pod.spec.schedulerName ?? "default-scheduler",
    pods: Array.from(
      { length: Math.min(count, atOnce) },
      (_, at) => ({ ...row, uid: `${name} ${at}` }),
    ),
  };
}

/** Pods of a group start together, so they are fitted together. */
function joinGroups(wanted: readonly WantedPods[]): WantedPods[] {
  const byGroup = Map.groupBy(wanted, ({ name, pods }) => pods[0]?.group || name);
  return [...byGroup].map(([group, members]) =>
    members.length === 1
      ? members[0]
      : { ...members[0], name: `PodGroup ${group}`, pods: members.flatMap(({ pods }) => pods) }
  );
}
