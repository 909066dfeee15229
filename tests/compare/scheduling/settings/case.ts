/** The form of a case of the table of scheduler settings, and the objects that cases are built of. */
import type { KubeObject } from "../../../../agents/api/meta.ts";

export type Fields = Readonly<Record<string, unknown>>;

/** In the objects of a case, this text stands for a name that no other case has. */
export const OWN = "OWN";
/** An extended resource of the case's nodes, which its pods request. */
export const OWN_RESOURCE = `own.example/${OWN}`;

export interface Settings {
  readonly profile?: Fields;
  /** It is only called for the pods of its case. */
  readonly extender?: Fields;
  /** Fields at the top of the file. They need a process of their own. */
  readonly top?: Fields;
}

/**
 * The decision for the pods without a node: the name of their node without the case's prefix,
 * the reason of their condition PodScheduled, or "waiting".
 */
export type Decision = string;

export interface Case {
  /** The field in which the variants differ. */
  readonly field: string;
  readonly objects: readonly KubeObject[];
  /** The same objects get a different decision with each. */
  readonly variants: readonly (readonly [Settings, Decision])[];
  /** Reduces the decisions of the pods to one result. */
  readonly summarize?: (decisions: readonly Decision[]) => Decision;
  /** An older kube-scheduler lacks the field, or its feature. */
  readonly sinceMinor?: number;
}

interface NodeOptions {
  readonly labels?: Fields;
  readonly offers?: Fields;
  readonly spec?: Fields;
}

/** The node has 10 CPUs and 10 GiB. Digits at the end of its name are not part of a decision. */
export function node(name: string, { labels, offers, spec }: NodeOptions = {}): KubeObject {
  const allocatable = { cpu: "10", memory: "10Gi", pods: "20", [OWN_RESOURCE]: "20", ...offers };
  const fullName = `${OWN}-${name}`;
  const allLabels = { case: OWN, "kubernetes.io/hostname": fullName, ...labels };
  return {
    apiVersion: "v1",
    kind: "Node",
    metadata: { name: fullName, labels: allLabels },
    spec,
    status: { allocatable, capacity: allocatable },
  };
}

interface PodOptions {
  readonly name?: string;
  readonly labels?: Record<string, string>;
  readonly requests?: Fields;
  readonly spec?: Fields;
}

/** A selector and a resource keep it on the case's nodes, so a case can disable either filter. */
export function pod({ name = "new", labels, requests, spec }: PodOptions = {}): KubeObject {
  const amounts = { cpu: "1", memory: "1Gi", [OWN_RESOURCE]: "1", ...requests };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { namespace: OWN, name, labels },
    spec: {
      schedulerName: OWN,
      nodeSelector: { case: OWN },
      terminationGracePeriodSeconds: 0,
      containers: [{ name: "c", image: "c", resources: { requests: amounts, limits: amounts } }],
      ...spec,
    },
  };
}

/** A pod that is already on a node. */
export function podOn(nodeName: string, options: PodOptions = {}): KubeObject {
  const spec = { nodeName: `${OWN}-${nodeName}`, ...options.spec };
  return pod({ name: `on-${nodeName}`, ...options, spec });
}

/** A pod that takes equal parts of a node's CPUs and memory. */
export function load(nodeName: string, tenths: number, spec: Fields = {}): KubeObject {
  return podOn(nodeName, { requests: { cpu: `${tenths}`, memory: `${tenths}Gi` }, spec });
}

/** An object of any kind with the name `OWN`, unless its fields have metadata. */
export function object(apiVersion: string, kind: string, fields: Fields): KubeObject {
  return { apiVersion, kind, metadata: { name: OWN }, ...fields };
}

export function withPlugins(plugins: Fields): Settings {
  return { profile: { plugins } };
}

export function withArgs(name: string, args: Fields, plugins?: Fields): Settings {
  return { profile: { plugins, pluginConfig: [{ name, args }] } };
}

export function disabled(...names: string[]): Fields {
  return { disabled: names.map((name) => ({ name })) };
}

/** The list of an extension point with only these plugins. */
export function only(...names: string[]): Fields {
  return { ...disabled("*"), enabled: names.map((name) => ({ name })) };
}

export function hasLabel(key: string): Fields {
  return { matchExpressions: [{ key, operator: "Exists" }] };
}

/** The node `a` has more room than `b`, so the default profile chooses it. */
export const TWO_NODES: readonly KubeObject[] = [
  node("a"),
  node("b", { labels: { b: "" } }),
  load("b", 5),
];
