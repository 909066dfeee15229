/** Tests of the validation of custom objects, with upstream's messages. */
import assert from "node:assert/strict";
import type { KubeObject } from "../../api/meta.ts";
import { fieldErrorBody } from "../../api/status.ts";
import { ObjectChecks } from "./object_checks.ts";
import type { Schema } from "./schema/prune.ts";

const object = (properties: Record<string, Schema>, more: Schema = {}): Schema => ({
  type: "object",
  properties,
  ...more,
});
const text: Schema = { type: "string" };
const SCHEMA = object({
  spec: object({
    replicas: { type: "integer", format: "int32" },
    name: { type: "string", minLength: 1, pattern: "^[a-z]+$" },
    mode: { type: "string", enum: ["on", "off"] },
    bytes: { type: "integer", multipleOf: 3 },
    either: {
      "x-kubernetes-int-or-string": true,
      anyOf: [{ type: "integer" }, { type: "string" }],
    },
    ports: {
      type: "array",
      maxItems: 2,
      items: object({ name: text }),
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["name"],
    },
    template: object({ spec: object({}) }, { "x-kubernetes-embedded-resource": true }),
  }, {
    "x-kubernetes-validations": [{
      rule: "!has(self.name) || self.name != 'no'",
      message: "no is no name",
    }],
  }),
  status: object({ replicas: { type: "integer" } }),
});
const scale = { specReplicasPath: ".spec.replicas", statusReplicasPath: ".status.replicas" };
const BLOCKED = "<nil>: Invalid value: null: some validation rules were not checked because the " +
  "object was invalid; correct the existing errors to complete validation";

const widget = (spec: unknown) => ({ metadata: { name: "w" }, spec } as unknown as KubeObject);

function found(spec: unknown, old?: unknown): string[] {
  const checks = new ObjectChecks(SCHEMA, scale);
  const errors = checks.check(widget(spec), old === undefined ? undefined : widget(old));
  return errors.map((error) => `${error.path}: ${fieldErrorBody(error)}`);
}

Deno.test("custom objects: validated by schema, scale, embedded metadata and rules", () => {
  const template = { apiVersion: "v1", kind: "Pod", metadata: { labels: { a: "b" } } };
  assert.deepEqual(found({ replicas: 3, name: "a", mode: "on", either: 3, template }), []);
  const table: readonly (readonly [unknown, readonly string[]])[] = [
    [{ name: "no" }, ["spec: Invalid value: no is no name"]],
    [{ replicas: -1 }, [".spec.replicas: Invalid value: -1: should be a non-negative integer"]],
    [{ name: "A" }, ["spec.name: Invalid value: \"A\": spec.name in body should match '^[a-z]+$'"]],
    // Only the first error of a string is reported.
    [{ name: "" }, [
      'spec.name: Invalid value: "": spec.name in body should be at least 1 chars long',
    ]],
    [{ mode: "up", name: "no" }, [
      'spec.mode: Unsupported value: "up": supported values: "on", "off"',
      BLOCKED,
    ]],
    [{ replicas: "3" }, [
      'spec.replicas: Invalid value: "string": spec.replicas in body must be of type integer: ' +
      '"string"',
      ".spec.replicas: Invalid value: 0: .spec.replicas accessor error: 3 is of the type string, " +
      "expected int64",
      BLOCKED,
    ]],
    [{ replicas: true }, [
      'spec.replicas: Invalid value: "": spec.replicas in body must be of type int32: ""',
      ".spec.replicas: Invalid value: 0: .spec.replicas accessor error: true is of the type bool, " +
      "expected int64",
      BLOCKED,
    ]],
    [{ ports: [{ name: "a" }, { name: "a" }] }, [
      'spec.ports[1]: Duplicate value: {"name":"a"}',
    ]],
    [{ template: { kind: "a b", metadata: { labels: { "": "" } } } }, [
      "spec.template.apiVersion: Required value",
      'spec.template.kind: Invalid value: "a b": may have mixed case, but should otherwise match: ' +
      "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an " +
      "alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or " +
      "'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')",
      'spec.template.metadata.labels: Invalid value: "": name part must be non-empty',
      'spec.template.metadata.labels: Invalid value: "": name part must consist of alphanumeric ' +
      "characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. " +
      "'MyName',  or 'my.name',  or '123-abc', regex used for validation is " +
      "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')",
      BLOCKED,
    ]],
  ];
  for (const [spec, wanted] of table) assert.deepEqual(found(spec), wanted, JSON.stringify(spec));
});

Deno.test("custom objects: an update accepts existing duplicates in a list", () => {
  const twins = { ports: [{ name: "a" }, { name: "a" }] };
  assert.deepEqual(found({ ...twins, name: "b" }, twins), []);
  assert.equal(found(twins, { ports: [{ name: "a" }] }).length, 1);
});

Deno.test("custom objects: multipleOf is exact for integers", () => {
  assert.deepEqual(found({ bytes: 9_999_999_999 }), []);
  assert.match(found({ bytes: 10_000_000_001 })[0], /should be a multiple of 3/);
});

Deno.test("custom objects: a map list in another order is unchanged", () => {
  const ports = ["a", "b", "c"].map((name) => ({ name }));
  assert.deepEqual(found({ ports: ports.toReversed() }, { ports }), []);
  assert.match(found({ ports: ports.with(0, { name: "d" }) }, { ports })[0], /at most 2 items/);
});

Deno.test("custom objects: invalid embedded metadata is rejected, unless it is stored already", () => {
  const table = [
    [{ labels: { version: 1 } }, /^spec.template.metadata: .*cannot unmarshal number/],
    [{ namespace: "a.b" }, /^spec.template.metadata.namespace: Invalid value/],
  ] as const;
  for (const [metadata, error] of table) {
    const template = { apiVersion: "v1", kind: "Pod", metadata };
    assert.match(found({ template })[0], error);
    assert.deepEqual(found({ template, name: "b" }, { template }), []);
  }
});

Deno.test("custom objects: rules ignore empty fields in embedded metadata", () => {
  const template = object(
    {},
    {
      "x-kubernetes-embedded-resource": true,
      "x-kubernetes-preserve-unknown-fields": true,
      "x-kubernetes-validations": [{ rule: "self == oldSelf" }],
    },
  );
  const checks = new ObjectChecks(object({ spec: object({ template }) }), undefined);
  const made = (metadata: unknown) =>
    widget({ template: { apiVersion: "v1", kind: "Pod", metadata } });
  const errorsOf = (now: unknown, old: unknown) => checks.check(made(now), made(old)).length;
  // A client in Go sends what its types keep of the stored metadata.
  assert.equal(errorsOf({ creationTimestamp: null }, { annotations: {} }), 0);
  assert.equal(errorsOf({ name: "a" }, { name: "a", namespace: "", finalizers: [] }), 0);
  assert.equal(errorsOf({ generation: 0 }, {}), 0);
  assert.equal(errorsOf({ deletionGracePeriodSeconds: 0 }, {}), 1);
  assert.equal(errorsOf({ labels: { a: "" } }, { labels: { a: null } }), 0);
  assert.equal(errorsOf({ labels: { a: "b" } }, { labels: { a: "c" } }), 1);
  assert.equal(errorsOf({ labels: { a: "" } }, { labels: {} }), 1);
});
