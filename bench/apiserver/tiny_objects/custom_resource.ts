/** A custom resource with a schema, defaults and CEL rules, as operators have them. */
export const DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

const GROUP = "bench.balsa.example";
const text = { type: "string", maxLength: 63, pattern: "^[a-z0-9./-]+$" };

const rule = {
  type: "object",
  required: ["path", "backend"],
  properties: {
    path: text,
    backend: text,
    port: { type: "integer", minimum: 1, maximum: 65_535, default: 80 },
    weight: { type: "integer", minimum: 0, default: 1 },
  },
  "x-kubernetes-validations": [{ rule: "self.path.startsWith('/')" }],
};

const spec = {
  type: "object",
  required: ["host", "rules"],
  properties: { host: text, rules: { type: "array", maxItems: 16, items: rule } },
  "x-kubernetes-validations": [
    { rule: "self.rules.all(a, self.rules.exists_one(b, a.path == b.path))" },
  ],
};

export const ROUTE_DEFINITION = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: `routes.${GROUP}` },
  spec: {
    group: GROUP,
    scope: "Namespaced",
    names: { plural: "routes", kind: "Route" },
    versions: [{
      name: "v1",
      served: true,
      storage: true,
      schema: { openAPIV3Schema: { type: "object", properties: { spec } } },
    }],
  },
};

export const ROUTE = {
  apiVersion: `${GROUP}/v1`,
  kind: "Route",
  metadata: { generateName: "bench-" },
  spec: {
    host: "shop.example",
    rules: ["cart", "search", "images", "login"].map((name) => ({
      path: `/${name}`,
      backend: name,
    })),
  },
};

export function routesPath(namespace: string): string {
  return `/apis/${GROUP}/v1/namespaces/${namespace}/routes`;
}
