/** Tests of strategic merge patch: merged elements, their order, and rejected patches. */
import assert from "node:assert/strict";
import fc from "fast-check";
import type { Json } from "./outcome.ts";
import { applyStrategicMergePatch } from "./strategic_merge.ts";

const POD = "io.k8s.api.core.v1.Pod";
const NODE = "io.k8s.api.core.v1.Node";
const DEPLOYMENT = "io.k8s.api.apps.v1.Deployment";

/**
 * Applies a patch, and checks that it changes neither input.
 * @returns the patched object
 */
function merged(type: string, target: Json, patch: Json): Json {
  const before = structuredClone([target, patch]);
  const outcome = applyStrategicMergePatch(type, target, patch);
  assert.deepEqual([target, patch], before);
  assert(outcome.kind === "patched", JSON.stringify(outcome));
  return outcome.value;
}

/** Parses containers: `a b=x` is container a, and b with image x. */
function containers(text: string): Json[] {
  return text.split(" ").filter((word) => word !== "").map((word) => {
    const [name, image] = word.split("=");
    return image === undefined ? { name } : { name, image };
  });
}

function written(list: readonly Json[]): string {
  return list.map(({ name, image }) => image === undefined ? name : `${name}=${image}`).join(" ");
}

Deno.test("strategic merge: list order follows $setElementOrder, then the patch, then the object", () => {
  const remove = (name: string) => ({ name, $patch: "delete" });
  const cases: readonly (readonly [old: string, changes: Json[], order: string | null, string])[] =
    [
      ["a b", containers("c"), null, "c a b"],
      ["a b c", containers("d b=x"), null, "d a b=x c"],
      ["a b c", containers("c=x a=x"), null, "b c=x a=x"],
      ["a b c", containers("a=x c=x"), null, "a=x b c=x"],
      ["a b c", [remove("b")], null, "a c"],
      ["a b c", [remove("a"), ...containers("d")], null, "d b c"],
      ["a b", containers("c"), "a b c", "a b c"],
      ["a b", containers("c"), "c b a", "c b a"],
      ["a b", [], "b a", "b a"],
      ["a s b", containers("c"), "a b c", "a s b c"],
      ["s a b", containers("c a=x"), "b c a", "s b c a=x"],
      ["s a", [remove("a"), ...containers("b")], "b", "s b"],
      ["", containers("a b"), "a b", "a b"],
      ["a b", [{ $patch: "replace" }, ...containers("z y")], null, "z y"],
    ];
  for (const [old, changes, order, expected] of cases) {
    const spec: Json = changes.length === 0 ? {} : { containers: changes };
    if (order !== null) spec["$setElementOrder/containers"] = containers(order);
    const result = merged(POD, { spec: { containers: containers(old) } }, { spec });
    const what = `${old} + ${JSON.stringify(changes)} in the order ${order}`;
    assert.equal(written(result.spec.containers), expected, what);
  }
});

Deno.test("strategic merge: list items keep fields that the patch omits, at every depth", () => {
  const pod = {
    spec: {
      containers: [{
        name: "a",
        image: "x",
        tty: true,
        env: [{ name: "P", value: "1" }, { name: "Q", value: "2" }],
        ports: [{ containerPort: 80 }],
      }],
    },
  };
  const patch = {
    spec: {
      containers: [{
        name: "a",
        tty: null,
        env: [
          { name: "Q", value: "3" },
          { name: "R", value: "4" },
          { name: "P", $patch: "delete" },
        ],
        ports: [{ containerPort: 443 }, { containerPort: 80, name: "web" }],
      }],
    },
  };
  assert.deepEqual(merged(POD, pod, patch).spec.containers, [{
    name: "a",
    image: "x",
    env: [{ name: "Q", value: "3" }, { name: "R", value: "4" }],
    ports: [{ containerPort: 443 }, { containerPort: 80, name: "web" }],
  }]);
});

Deno.test("strategic merge: merges, replaces and clears maps; a directive doesn't create one", () => {
  const cases: readonly [Json, Json, Json][] = [
    [{ a: "1", b: "1" }, { b: null, c: "2" }, { a: "1", c: "2" }],
    [{ a: "1" }, { $patch: "replace", b: "2" }, { b: "2" }],
    [{ a: "1" }, { $patch: "delete" }, {}],
    [{ a: "1" }, null, undefined],
    [undefined, { a: null, b: "2" }, { b: "2" }],
    [undefined, { $patch: "replace", b: "2" }, undefined],
  ];
  for (const [labels, patch, expected] of cases) {
    const target = { metadata: labels === undefined ? {} : { labels } };
    const result = merged(POD, target, { metadata: { labels: patch } });
    assert.deepEqual(result.metadata.labels, expected, JSON.stringify(patch));
  }
});

Deno.test("strategic merge: $retainKeys removes the other strategy", () => {
  const target = { spec: { strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: 1 } } } };
  const patch = { spec: { strategy: { $retainKeys: ["type"], type: "Recreate" } } };
  assert.deepEqual(merged(DEPLOYMENT, target, patch).spec.strategy, { type: "Recreate" });
});

Deno.test("strategic merge: finalizers merge as a set, with $deleteFromPrimitiveList", () => {
  const target = { metadata: { finalizers: ["a", "b"] } };
  const added = merged(POD, target, { metadata: { finalizers: ["b", "c"] } });
  assert.deepEqual(added.metadata.finalizers, ["a", "b", "c"]);
  const removed = { metadata: { "$deleteFromPrimitiveList/finalizers": ["a"] } };
  assert.deepEqual(merged(POD, target, removed).metadata.finalizers, ["b"]);
  const ordered = {
    metadata: { finalizers: ["c"], "$setElementOrder/finalizers": ["c", "b", "a"] },
  };
  assert.deepEqual(merged(POD, target, ordered).metadata.finalizers, ["c", "b", "a"]);
});

Deno.test("strategic merge: replaces taints as a whole, merges node addresses by type", () => {
  const node = {
    spec: { taints: [{ key: "a", effect: "NoSchedule" }], unschedulable: true },
    status: { addresses: [{ type: "Hostname", address: "h" }] },
  };
  const patch = {
    spec: { taints: [{ key: "b", effect: "NoSchedule" }], unschedulable: null },
    status: { addresses: [{ type: "InternalIP", address: "1" }] },
  };
  const result = merged(NODE, node, patch);
  assert.deepEqual(result.spec, { taints: [{ key: "b", effect: "NoSchedule" }] });
  assert.equal(result.status.addresses.length, 2);
});

Deno.test("strategic merge: the result shares unchanged parts with the object", () => {
  const node = { spec: { podCIDR: "x" }, status: { addresses: [{ type: "Hostname" }] } };
  const result = merged(NODE, node, { spec: { unschedulable: true } });
  assert.equal(result.status, node.status);
});

Deno.test("strategic merge: rejects malformed directives", () => {
  const target = {
    metadata: { labels: { a: "1" }, finalizers: ["a"] },
    spec: { containers: containers("a b"), volumes: [{ name: "v", emptyDir: {} }] },
  };
  const cases: readonly [Json, RegExp][] = [
    [[], /must be a JSON object/],
    [{ $patch: "merge" }, /^unknown patch type: "merge"$/],
    [{ metadata: { labels: { $patch: "replce", b: "2" } } }, /^unknown patch type: "replce"$/],
    [{ spec: { containers: [{ name: "a", $patch: "remove" }] } }, /^unknown patch type: "remove"$/],
    [{ spec: { containers: [{ $patch: "delete" }] } }, /does not contain declared merge key: name/],
    [
      { spec: { containers: [{ image: "x" }] } },
      /^map: map\[image:"x"\] does not contain declared merge key: name$/,
    ],
    [{ spec: { containers: ["a"] } }, /must be an object with its name/],
    [{ spec: { containers: [[]] } }, /lists of lists are not supported/],
    [{ metadata: { finalizers: [{ $patch: "replace" }] } }, /must be a plain value/],
    [{ metadata: { "$deleteFromPrimitiveList/finalizers": null } }, /format of primitive list/],
    [{ spec: { "$setElementOrder/containers": "a" } }, /format of setElementOrder list/],
    [{ spec: { "$setElementOrder/nothing": [] } }, /format of setElementOrder list/],
    [{ spec: { "$setElementOrder/containers": [{}], containers: containers("a") } }, /merge key/],
    [
      { spec: { "$setElementOrder/containers": containers("b a"), containers: containers("a b") } },
      /doesn't match its \$setElementOrder list/,
    ],
    [{ spec: { volumes: [{ name: "v", $retainKeys: "name" }] } }, /format of retainKeys/],
    [
      { spec: { volumes: [{ name: "v", $retainKeys: ["name"], nfs: {} }] } },
      /format of retainKeys/,
    ],
  ];
  for (const [patch, message] of cases) {
    const outcome = applyStrategicMergePatch(POD, target, patch);
    assert(outcome.kind === "malformed", JSON.stringify(patch));
    assert.match(outcome.message, message);
  }
});

Deno.test("strategic merge: a patch equal to the object changes nothing", () => {
  const names = fc.uniqueArray(fc.constantFrom("a", "b", "c", "d"));
  const container = (name: string) => ({ name, env: [{ name: "X" }, { name: "Y" }] });
  fc.assert(fc.property(names, (all) => {
    const pod = { metadata: { finalizers: all }, spec: { containers: all.map(container) } };
    assert.deepEqual(merged(POD, pod, structuredClone(pod)), pod);
  }));
});
