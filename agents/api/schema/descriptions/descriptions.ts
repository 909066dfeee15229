/**
 * Texts of `kubectl explain`, in this project's own wording: the meaning of a field, its unit and
 * its default. They are in the files of this directory: one line for a type (`group.version.Type`,
 * optionally `<Type` whose fields mean the same, a sentence), one indented line for a field.
 */
import { disabledGateOf } from "../disabled_fields.ts";
import { certificateDescriptions } from "./certificates.ts";
import { clusterDescriptions } from "./cluster.ts";
import { coreDescriptions } from "./core.ts";
import { deviceDescriptions } from "./devices.ts";
import { partDescriptions } from "./parts.ts";
import { podDescriptions } from "./pods.ts";
import { policyDescriptions } from "./policies.ts";
import { schedulingDescriptions } from "./scheduling.ts";
import { volumeDescriptions } from "./volumes.ts";
import { workloadDescriptions } from "./workloads.ts";

/** Fields with the same meaning in all types. */
const SHARED: Readonly<Record<string, string>> = {
  apiVersion: "APIVersion defines the API group and version of the object, such as apps/v1.",
  kind: "Kind of the object.",
  metadata: "Name, namespace, labels and other metadata.",
  spec: "Desired state of the object.",
  status: "Current state of the object, written by the system.",
  conditions: "Conditions: aspects of the current state, such as Ready.",
  observedGeneration: "metadata.generation that the status was determined for.",
  selector: "Label selector of the pods. It must match the template's labels.",
  template: "Metadata and spec of the pods.",
  replicas: "Number of pods. Default of the desired number: 1.",
  minReadySeconds:
    "Seconds that a new pod must be ready before it counts as available. Default: 0.",
  readyReplicas: "Pods that are ready.",
  availableReplicas: "Pods that have been ready for at least minReadySeconds.",
  updatedReplicas: "Pods that have the current template.",
  terminatingReplicas: "Pods that are being deleted.",
  fullyLabeledReplicas: "Pods that have all labels of the template.",
  revisionHistoryLimit: "Old revisions to keep for roll-backs. Default: 10.",
  collisionCount: "Number of hash collisions when names were generated.",
  paramKind: "Kind of the objects that hold the policy's parameters.",
  matchConstraints: "Requests that the policy applies to.",
  matchConditions: "CEL expressions that must all be true for a request to match.",
  matchResources: "Further limits the requests that the policy applies to.",
  variables: "Named CEL expressions, used as variables.NAME.",
  failurePolicy:
    "Fail rejects requests when an expression fails; Ignore admits them. Default: Fail.",
  policyName: "Name of the policy.",
  paramRef: "Objects that hold the policy's parameters.",
  items: "The objects of the list.",
};

/** The description of one type. */
export interface TypeText {
  readonly sentence: string;
  /** A type whose fields have the same meaning, "" if there is none. */
  readonly like: string;
  readonly fields: ReadonlyMap<string, string>;
}

let parsed: ReadonlyMap<string, TypeText> | undefined;

function parse(texts: readonly string[]): Map<string, TypeText> {
  const found = new Map<string, TypeText>();
  let fields = new Map<string, string>();
  for (const line of texts.join("\n").split("\n")) {
    if (line === "") continue;
    const [name, ...words] = line.trimStart().split(" ");
    if (line.startsWith(" ")) {
      fields.set(name, words.join(" "));
      continue;
    }
    const like = words[0].startsWith("<") ? words.shift()!.slice(1) : "";
    found.set(name, { sentence: words.join(" "), like, fields: fields = new Map() });
  }
  return found;
}

/** All descriptions, by `group.version.Type`. */
export function texts(): ReadonlyMap<string, TypeText> {
  return parsed ??= parse([
    coreDescriptions,
    workloadDescriptions,
    clusterDescriptions,
    partDescriptions,
    podDescriptions,
    volumeDescriptions,
    policyDescriptions,
    deviceDescriptions,
    certificateDescriptions,
    schedulingDescriptions,
  ]);
}

const shortName = (typeName: string) =>
  typeName.split(".").slice(-3).join(".").replace(/^(admissionregistration\.v1)beta1/, "$1");

/** @param typeName full name, such as `io.k8s.api.core.v1.Pod`. */
export function describeType(typeName: string): string {
  return texts().get(shortName(typeName))?.sentence ?? "";
}

/** @param field its name in JSON. Shared texts are used if the type itself is described. */
export function describeField(typeName: string, field: string): string {
  const gate = disabledGateOf(typeName, field);
  if (gate !== undefined) return `Dropped from requests: the feature gate ${gate} is off.`;
  const own = texts().get(shortName(typeName));
  for (let text = own; text !== undefined; text = texts().get(text.like)) {
    const sentence = text.fields.get(field);
    if (sentence !== undefined) return sentence;
  }
  return own === undefined && !typeName.endsWith("List") ? "" : SHARED[field] ?? "";
}
