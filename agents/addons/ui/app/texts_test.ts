/** Tests of the UI's pure parts: links, times, logs, permissions and resources. */
import assert from "node:assert/strict";
import fc, { ANY_CHARACTER } from "fast-check";
import { findResource, resourcesOf } from "./data/discovery.ts";
import { formatAge, plainText, timeOfAge, toneOf } from "./formats.ts";
import { allows, rulesOf } from "./data/permissions.ts";
import { linkTo, parseRoute } from "./route.ts";
import { scaled } from "../../../../tests/scale.ts";

Deno.test("a link round-trips to its page, with any text", () => {
  const text = fc.string({ unit: ANY_CHARACTER, minLength: 1 }).filter((one) =>
    one !== "-" && one.isWellFormed()
  );
  fc.assert(
    fc.property(fc.array(text), fc.dictionary(fc.constantFrom("a", "b"), text), (parts, query) => {
      const route = parseRoute(linkTo("list", parts, query));
      assert.deepEqual(route, { page: "list", parts, query: { ...query } });
    }),
    { numRuns: scaled(100) },
  );
  assert.deepEqual(parseRoute(linkTo("object", ["nodes", "", "n1"])).parts, ["nodes", "", "n1"]);
  assert.equal(parseRoute("#/nonsense/%").page, "overview");
  assert.deepEqual(parseRoute("#/list/%zz").parts, ["%zz"]);
});

Deno.test("ages have kubectl's form", () => {
  const age = (seconds: number) => formatAge(0, seconds * 1_000);
  assert.deepEqual(
    [5, 65, 600, 3_661, 90_000, 40 * 86_400, 400 * 86_400].map(age),
    ["5s", "1m5s", "10m", "1h1m", "1d1h", "40d", "1y35d"],
  );
  assert.equal(formatAge(NaN, 0), "");
  assert.equal(formatAge(5_000, 0), "0s", "a clock that is behind");
  for (const text of ["5s", "1h1m", "1y35d"]) {
    assert.equal(formatAge(Number(timeOfAge(text, 1e12)), 1e12), text);
  }
  for (const cell of ["<unknown>", "", 3, null]) assert.equal(timeOfAge(cell, 0), cell);
});

Deno.test("a log can't control the page like a terminal", () => {
  assert.equal(
    plainText("\x1b[31mred\x1b[0m \x1b]0;title\x07text\r\x1b[2Kend\tx\b"),
    "red textend\tx",
  );
  fc.assert(fc.property(fc.string({ unit: ANY_CHARACTER }), (text) => {
    // deno-lint-ignore no-control-regex
    assert.doesNotMatch(plainText(text), /[\x00-\x08\x0b-\x1f\x7f]/);
  }));
});

Deno.test("colours mark states only in columns that have them", () => {
  assert.equal(toneOf("Status", "CrashLoopBackOff"), "bad");
  assert.equal(toneOf("Status", "Ready,SchedulingDisabled"), "waiting");
  assert.equal(toneOf("Status", "NotReady"), "bad");
  assert.equal(toneOf("Name", "Failed"), "");
});

const GROUPS = [
  {
    versions: [{
      version: "v1",
      resources: [{
        resource: "pods",
        responseKind: { kind: "Pod" },
        scope: "Namespaced" as const,
        verbs: ["list"],
        shortNames: ["po"],
        subresources: [{ subresource: "log" }],
      }],
    }],
  },
  {
    metadata: { name: "example.com" },
    versions: ["v2", "v1"].map((version) => ({
      version,
      resources: [{ resource: "pods", scope: "Cluster" as const, verbs: ["list"] }],
    })),
  },
];

Deno.test("resources are found by the names that kubectl accepts, in their preferred version", () => {
  const all = resourcesOf(GROUPS);
  assert.equal(all.length, 2);
  for (const name of ["pods", "Pod", "po", " PODS "]) assert.equal(findResource(all, name), all[0]);
  assert.equal(findResource(all, "pods.example.com"), all[1]);
  assert.equal(all[1].version, "v2");
});

Deno.test("a resource that has only subresources has no verbs", () => {
  const parent = { resource: "pods", scope: "Namespaced" as const, verbs: null };
  const versions = [{ version: "v1", resources: [{ ...parent, responseKind: { kind: "" } }] }];
  const [{ verbs, kind }] = resourcesOf([{ metadata: { name: "example.com" }, versions }, {}]);
  assert.deepEqual([verbs, kind], [[], "pods"]);
});

Deno.test("all actions are offered if the server can't list the user's rules", () => {
  const access = { verb: "create", resource: { group: "", plural: "pods" }, subresource: "exec" };
  assert(allows(rulesOf({ incomplete: true, resourceRules: [] }), access));
  assert(!allows(rulesOf({ incomplete: false, resourceRules: null }), access));
});

Deno.test("an action is offered only if a rule allows it", () => {
  const pods = { group: "", plural: "pods" };
  const rules = [
    { verbs: ["get"], apiGroups: [""], resources: ["pods", "pods/log"] },
    { verbs: ["delete"], apiGroups: [""], resources: ["pods"], resourceNames: ["a"] },
    { verbs: ["patch"], apiGroups: ["apps"], resources: ["*/scale"] },
    { verbs: ["get"] },
  ];
  assert.ok(allows(rules, { verb: "get", resource: pods, subresource: "log" }));
  assert.ok(!allows(rules, { verb: "get", resource: pods, subresource: "exec" }));
  assert.ok(allows(rules, { verb: "delete", resource: pods, name: "a" }));
  assert.ok(!allows(rules, { verb: "delete", resource: pods, name: "b" }));
  const sets = { group: "apps", plural: "statefulsets" };
  assert.ok(allows(rules, { verb: "patch", resource: sets, subresource: "scale" }));
  assert.ok(!allows(rules, { verb: "patch", resource: sets }));
});

Deno.test("text can't reverse its direction unnoticed", () => {
  assert.equal(plainText("\u202eabc\u2066"), "<U+202E>abc<U+2066>");
});
