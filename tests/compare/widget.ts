/** A custom resource of the case's own namespace, with every kind of list and map. */
import type { Json } from "./peer.ts";
import type { Session } from "./session.ts";

const text = { type: "string" };
const PLURAL = "widgets";
const SERVED_MILLIS = 20_000;

const deep = {
  type: "array",
  "x-kubernetes-list-type": "map",
  "x-kubernetes-list-map-keys": ["p"],
  items: {
    type: "object",
    required: ["p"],
    properties: { p: { type: "integer" }, q: { ...text, default: "d" } },
  },
};
const SPEC = {
  type: "object",
  properties: {
    map: {
      type: "array",
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["k"],
      items: { type: "object", required: ["k"], properties: { k: text, v: text, deep } },
    },
    set: { type: "array", "x-kubernetes-list-type": "set", items: text },
    atomic: { type: "array", "x-kubernetes-list-type": "atomic", items: text },
    granular: { type: "object", "x-kubernetes-map-type": "granular", additionalProperties: text },
    whole: { type: "object", "x-kubernetes-map-type": "atomic", additionalProperties: text },
    free: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
    flag: { type: "boolean" },
    number: { type: "number" },
    text,
    filled: { type: "object", default: {}, properties: { x: { ...text, default: "y" } } },
  },
};

/** Defines the resource in a group of its own, and waits until it is served. */
export async function defineWidget(
  session: Session,
  properties: Json = { spec: SPEC },
): Promise<{ readonly place: string; readonly apiVersion: string }> {
  const group = `${session.namespace}.example.com`;
  const scale = properties.spec?.properties?.replicas &&
    { specReplicasPath: ".spec.replicas", statusReplicasPath: ".status.replicas" };
  const version = {
    name: "v1",
    served: true,
    storage: true,
    schema: { openAPIV3Schema: { type: "object", properties } },
    subresources: "status" in properties ? { status: {}, scale } : undefined,
  };
  const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
  const definition = `${definitions}/${PLURAL}.${group}`;
  session.cleanups.push(() => session.send("DELETE", definition, { isQuiet: true }));
  await session.send("POST", definitions, {
    body: {
      metadata: { name: `${PLURAL}.${group}` },
      spec: {
        group,
        scope: "Namespaced",
        names: { plural: PLURAL, kind: "Widget" },
        versions: [version],
      },
    },
    isQuiet: true,
  });
  const place = `${group}/v1/${PLURAL}`;
  const isServed = async () => (await session.send("GET", place, { isQuiet: true })).code === 200;
  await session.until(isServed, SERVED_MILLIS);
  return { place, apiVersion: `${group}/v1` };
}
