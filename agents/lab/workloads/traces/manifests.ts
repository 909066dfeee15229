/**
 * Kubernetes objects as a workload: nodes, pods, and the pods that controllers would make.
 */
import type { KubeObject } from "../../../api/meta.ts";
import { pods as podResource, resources } from "../../../api/resources.ts";
import { checkAs } from "../../../api/schema/strict.ts";
import type { Deployment, Node, Pod, PodGroup } from "../../../api/types.ts";
import { objectsIn } from "../../../api/text/manifest_objects.ts";
import { encodeGroup, encodeNode, encodeSpec, isFinished } from "../../../kube_scheduler/encode.ts";
import { ESTIMATE, estimateMillisOf } from "../../../kube_scheduler/policy/job_attributes.ts";
import { DURATION } from "../../../hollow/annotations.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import type { GroupPolicy, NodeRow, PodSpecRow } from "../../../../scheduler/mod.ts";
import { builtInKindOf } from "../../sources/built_in_kind.ts";
import { identityOf, type ManifestObject, withDistinctNames } from "../../sources/object_names.ts";
import { AFTER, parseAfter } from "../dependencies.ts";
import type { NodeChange, SkippedRow, Workload } from "../../workload.ts";
import { ManifestSurroundings, SURROUNDING_KINDS } from "./manifest_surroundings.ts";
import { needOfControllers, runMillisOf } from "./need_of_controllers.ts";
import { type GroupedPod, withGangs } from "./pod_groups.ts";
import { PriorityClasses } from "./priority_classes.ts";
import { ARRIVAL, readTimes } from "../../sources/times.ts";
import type { ManifestFile } from "../../sources/files.ts";

/** The fields of a controller that determine the number of its pods. */
interface Replicated extends KubeObject {
  readonly spec?: {
    readonly replicas?: number;
    readonly parallelism?: number;
    readonly completions?: number;
    readonly suspend?: boolean;
    readonly template?: Deployment["spec"]["template"];
  };
}

const CONTROLLERS: ReadonlySet<string> = new Set([
  "Deployment",
  "ReplicaSet",
  "ReplicationController",
  "StatefulSet",
  "Job",
]);

const POD_ANNOTATIONS = [
  ...[AFTER, ARRIVAL, DURATION, ESTIMATE],
  ...["exit-code", "usage-cpu", "usage-memory"].map((name) => `balsa.dev/${name}`),
];

/** @param skip called for objects with invalid fields, and for duplicates */
export function objectsOf(
  files: readonly ManifestFile[],
  skip: (row: SkippedRow) => void,
): ManifestObject[] {
  const objects: ManifestObject[] = [];
  for (const { name: file, text } of files) {
    for (const { object, line } of objectsIn(file, text)) {
      const decoded = decode(object);
      if ("reason" in decoded) skip({ file, line, reason: decoded.reason });
      else objects.push({ file, line, object: decoded });
    }
  }
  return withDistinctNames(objects, skip);
}

/** Decodes an object like the API server. Unknown kinds are returned unchanged. */
function decode(object: KubeObject): KubeObject | { readonly reason: string } {
  const kind = builtInKindOf(object);
  const resource = resources.find((it) => it.kind === kind);
  if (resource === undefined) return object;
  const checked = checkAs(resource, object);
  if (checked.kind === "error") return { reason: checked.message };
  const decoded = { ...checked.value, metadata: checked.value.metadata ?? {} };
  // A dump has no typing errors, but can be of a later version.
  const [unknown] = decoded.metadata.uid
    ? []
    : [...checked.unknown, ...unknownAnnotations(decoded)];
  return unknown === undefined ? decoded : { reason: unknown };
}

function unknownAnnotations({ kind, metadata, spec }: KubeObject): string[] {
  const ofPod = kind === "Pod" ? metadata : (spec?.jobTemplate?.spec ?? spec)?.template?.metadata;
  return Object.keys(ofPod?.annotations ?? {})
    .filter((key) => /^balsa(\.dev)?\//.test(key) && !POD_ANNOTATIONS.includes(key))
    .map((key) => `unknown annotation ${key}; pods can have ${POD_ANNOTATIONS.join(", ")}`);
}

/** @returns nodes, pods by arrival, and skipped objects */
export function readManifests(
  files: readonly ManifestFile[],
): Workload & { readonly skipped: readonly SkippedRow[] } {
  const skipped: SkippedRow[] = [];
  const read = toWorkload(objectsOf(files, (row) => skipped.push(row)));
  return { ...read, skipped: [...skipped, ...read.skipped] };
}

/**
 * @param hasControllers true if a cluster gets the objects, so that all of them apply
 * @returns as `readManifests`
 * Errors: throws StartupError.
 */
export function toWorkload(
  objects: readonly ManifestObject[],
  hasControllers = false,
): Workload & { readonly skipped: readonly SkippedRow[] } {
  const nodes: NodeRow[] = [];
  const nodeChanges: NodeChange[] = [];
  const pods: GroupedPod[] = [];
  const groups = new Map<string, GroupPolicy>();
  const skipped: SkippedRow[] = [];
  const specs = new SpecPool();
  const owners = ownersIn(objects);
  const classes = new PriorityClasses(objects.map(({ object }) => object));
  const surroundings = new ManifestSurroundings(objects.map(({ object }) => object));
  for (const { object, file, line } of objects) {
    const specOf = (pod: Pod) => specs.share(encodeSpec(pod, surroundings.of(pod, object)));
    const skip = (reason: string) => skipped.push({ file, line, reason });
    const omit = (reason: string) => skipped.push({ file, line, reason, isExpected: true });
    const { namespace, name } = object.metadata ?? {};
    // A dump of a cluster also has the pods or the ReplicaSets, which count instead.
    if (
      !["Node", "Pod", "PodGroup"].includes(object.kind ?? "") &&
      owners.has(placeOf(namespace, object.kind, name))
    ) continue;
    const need = hasControllers ? "" : needOfControllers(object);
    if (need !== "") skip(`${object.kind} ${name} ${need}`);
    else if (object.kind && builtInKindOf(object) === "") {
      omit(`a ${object.kind} of ${object.apiVersion} has no part in scheduling`);
    } else if (object.kind === "Pod" && isFinished(object as Pod)) omit(`${name} has finished`);
    else if (object.kind === "Job" && object.spec?.suspend) omit(`Job ${name} is suspended`);
    else if (object.kind === "Node") addNode(object as Node, { nodes, nodeChanges, skip });
    else if (object.kind === "Pod") addPods(pods, classes.admit(object as Pod), ONE, specOf, skip);
    else if (object.kind === "PodGroup") {
      const { namespace = "default", name } = object.metadata;
      groups.set(`${namespace}/${name}`, encodeGroup(object as PodGroup));
    } else if (isController(object.kind)) {
      const { pod, ...copies } = podsOf(object as Replicated);
      // The template of an earlier ReplicaSet can name classes and claims that are gone.
      if (copies.count > 0) addPods(pods, classes.admit(pod), copies, specOf, skip);
    } else if (!["PriorityClass", ...SURROUNDING_KINDS].includes(object.kind ?? "")) {
      if (object.kind) omit(`a ${object.kind} has no part in scheduling`);
      else skip("the document has no kind");
    }
  }
  pods.sort((a, b) => a.pod.arrivalMillis - b.pod.arrivalMillis);
  nodeChanges.sort((a, b) => a.atMillis - b.atMillis);
  const ganged = withGangs(withQualifiedNames(pods), (group) => groups.get(group));
  const problems = [
    ...misplacedAnnotations(objects),
    ...hasControllers ? [] : [
      ...classes.problems,
      ...ganged.problems,
      ...surroundings.problems,
      ...repeatedWorkloads(objects),
    ],
  ];
  if (problems.length > 0) throw new StartupError(problems.join("\n"));
  const assumptions = hasControllers ? [] : ganged.assumptions;
  return {
    nodes,
    ...(nodeChanges.length > 0 && { nodeChanges }),
    pods: ganged.pods,
    ...(assumptions.length > 0 && { assumptions }),
    skipped,
  };
}

/** Finds objects that arrive twice, which a cluster would take for an update. */
function repeatedWorkloads(objects: readonly ManifestObject[]): string[] {
  const workloads = objects.map(({ object }) => object).filter(({ kind }) =>
    kind === "Pod" || isController(kind)
  );
  const [first] = Map.groupBy(workloads, identityOf).values().find(({ length }) => length > 1) ??
    [];
  if (first === undefined) return [];
  return [
    `objects that arrive twice, such as ${first.kind} ${first.metadata.name}, add pods with the same ` +
    "names; rename them, or set --with-controllers to update them",
  ];
}

/** Finds annotations that only pods can have. */
function misplacedAnnotations(objects: readonly ManifestObject[]): string[] {
  const controllers = objects.map(({ object }) => object).filter((it) =>
    isController(builtInKindOf(it))
  );
  return [DURATION, ESTIMATE, AFTER].flatMap((key) =>
    controllers.filter(({ metadata }) => metadata.annotations?.[key] !== undefined).slice(0, 1)
      .map(({ kind, metadata }) =>
        `${key} on ${kind} ${metadata.name} would have no effect; set it in the pod template`
      )
  );
}

/** The places of the owners of all pods and controllers. */
function ownersIn(objects: readonly ManifestObject[]): ReadonlySet<string> {
  return new Set(objects.flatMap(({ object }) => {
    const [kind, { metadata }] = [builtInKindOf(object), object];
    const owners = kind === "Pod" || isController(kind) ? metadata.ownerReferences ?? [] : [];
    return owners.map((owner) => placeOf(metadata.namespace, owner.kind, owner.name));
  }));
}

function placeOf(namespace = "default", kind = "", name = ""): string {
  return `${namespace}/${kind}/${name}`;
}

/** Adds a node that exists from the start, or is added and removed. */
function addNode(
  node: Node,
  { nodes, nodeChanges, skip }: {
    readonly nodes: NodeRow[];
    readonly nodeChanges: NodeChange[];
    readonly skip: (reason: string) => void;
  },
): void {
  const { name = "" } = node.metadata;
  const times = readTimes(node.metadata, name);
  if ("reason" in times) return skip(times.reason);
  const { arrivalMillis, durationMillis } = times;
  const row = encodeNode(node);
  const atMillis = arrivalMillis ?? 0;
  if (atMillis > 0) nodeChanges.push({ atMillis, name, node: row });
  else nodes.push(row);
  if (durationMillis !== null) {
    nodeChanges.push({ atMillis: atMillis + durationMillis, name, node: null });
  }
}

/** True if a kind creates pods. */
export function isController(kind: string | undefined): boolean {
  return CONTROLLERS.has(kind ?? "");
}

interface Copies {
  readonly count: number;
  /** Number of concurrent pods; each further one is created when another has ended. */
  readonly atOnce: number;
}

const ONE: Copies = { count: 1, atOnce: 1 };

/** The pods that a controller creates. */
export function podsOf(
  { kind, metadata, spec = {} }: Replicated,
): Copies & { readonly pod: Pod } {
  const { replicas, parallelism, completions, template } = spec;
  const arrival = metadata.annotations?.[ARRIVAL];
  const annotations = { ...template?.metadata?.annotations, ...arrival && { [ARRIVAL]: arrival } };
  const pod = {
    kind: "Pod",
    metadata: {
      ...template?.metadata,
      name: metadata.name,
      namespace: metadata.namespace,
      annotations,
    },
    spec: template?.spec ?? { containers: [] },
  };
  return {
    count: replicas ?? completions ?? parallelism ?? 1,
    atOnce: kind === "Job" ? parallelism ?? 1 : Infinity,
    pod: pod as Pod,
  };
}

function addPods(
  pods: GroupedPod[],
  pod: Pod,
  { count, atOnce }: Copies,
  specOf: (pod: Pod) => PodSpecRow,
  skip: (reason: string) => void,
): void {
  const { name = "", namespace = "default" } = pod.metadata;
  if (!Array.isArray(pod.spec?.containers)) return skip(`${name} has no containers`);
  const times = readTimes(pod.metadata, name);
  if ("reason" in times) return skip(times.reason);
  const { arrivalMillis } = times;
  const durationMillis = runMillisOf(pod);
  // Requests follow from limits, and host ports from the host's network, only in a Pod.
  const created = structuredClone({ ...pod, metadata: { ...pod.metadata, namespace } });
  podResource.rules.setDefaults?.(created);
  const spec = specOf(created);
  const estimateMillis = estimateMillisOf(pod);
  const isWaitedFor = durationMillis !== null && atOnce >= 1;
  // A pod that never ends leaves no place for the next.
  const length = isWaitedFor ? count : Math.min(count, atOnce);
  const groupName = pod.spec.schedulingGroup?.podGroupName;
  const group = groupName ? `${namespace}/${groupName}` : "";
  const annotated = parseAfter(String(pod.metadata.annotations?.[AFTER] ?? ""));
  for (let at = 0; at < length; at++) {
    const after = isWaitedFor && at >= atOnce ? [`${name}-${at - atOnce}`] : annotated;
    const copy = {
      name: count === 1 ? name : `${name}-${at}`,
      ...(count > 1 && { controller: name }),
      ...(after && { after }),
      spec,
      arrivalMillis: arrivalMillis ?? 0,
      durationMillis,
      ...(estimateMillis !== (durationMillis ?? Infinity) && { estimateMillis }),
      tenant: namespace,
    };
    pods.push({ pod: copy, group, wave: isWaitedFor ? Math.floor(at / atOnce) : 0 });
  }
}

/**
 * A name that several namespaces have gets the prefix `NAMESPACE/`. A dependency on it refers to
 * the pod's own namespace, unless it has a prefix.
 */
function withQualifiedNames(pods: readonly GroupedPod[]): readonly GroupedPod[] {
  const namespaces = new Map<string, Set<string>>();
  for (const { pod: { name, controller = name, spec } } of pods) {
    for (const it of [name, controller]) {
      namespaces.set(it, (namespaces.get(it) ?? new Set<string>()).add(spec.namespace));
    }
  }
  return pods.map(({ pod, ...rest }) => {
    const { name, controller, after, spec: { namespace } } = pod;
    const qualified = (it: string) => namespaces.get(it)?.size! > 1 ? `${namespace}/${it}` : it;
    const names = {
      name: qualified(name),
      ...controller && { controller: qualified(controller) },
      ...after && { after: after.map(qualified) },
    };
    return { ...rest, pod: { ...pod, ...names } };
  });
}

/** Shares one object between equal specs. */
class SpecPool {
  readonly #specs = new Map<string, PodSpecRow>();

  share(spec: PodSpecRow): PodSpecRow {
    const key = JSON.stringify(spec);
    const known = this.#specs.get(key);
    if (known === undefined) this.#specs.set(key, spec);
    return known ?? spec;
  }
}
