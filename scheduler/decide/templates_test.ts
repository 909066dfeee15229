/** Tests that equal specs share one template and others don't, however they are created. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { TemplateTable } from "../rows/intern.ts";
import { EMPTY_NODE } from "../rows/node_row.ts";
import { EMPTY_POD, EMPTY_SPEC, NO_DEVICES, NO_VOLUMES } from "../rows/pod_row.ts";
import type { Surroundings } from "../rows/pod_row.ts";
import { Scheduler } from "../scheduler.ts";

/** Names that could be taken for the ends of others. */
const name = fc.constantFrom("a", "ab", "b", "a,1 b", "@1,1 ab", "!1 a", "#01 a", "[", "");
const few = <T>(item: fc.Arbitrary<T>) => fc.array(item, { maxLength: 2 });
const term = name.map((key) => ({
  expressions: [{ key, operator: "Exists" as const, values: [] }],
  fields: [],
}));
const surroundings: fc.Arbitrary<Surroundings> = fc.record({
  defaultSpreadSelector: few(term.map(({ expressions: [first] }) => first)),
  volumes: fc.record(
    {
      exclusiveClaims: few(name),
      disks: few(fc.record({ name, isReadOnly: fc.boolean() })),
      boundTerms: few(few(term)),
      waitingTerms: few(few(few(term))),
      roomTerms: few(fc.option(few(term))),
      zones: few(fc.record({ key: name, values: few(name) })),
      attachments: few(fc.record({ driver: name, handle: name })),
      rejection: name,
    },
    { requiredKeys: [] },
  ).map((needs) => ({ ...NO_VOLUMES, ...needs })),
  devices: fc.record({ claims: few(name), rejection: name }).map((needs) => ({
    ...NO_DEVICES,
    ...needs,
  })),
});

Deno.test("any difference in the surroundings yields a separate template", () => {
  const templates = new TemplateTable();
  const plain = templates.intern(EMPTY_SPEC);
  const byText = new Map<string, number>();
  fc.assert(
    fc.property(surroundings, (around) => {
      const spec = { ...EMPTY_SPEC, ...around };
      const template = templates.vary(plain, around);
      assert.deepEqual(template.spec, spec);
      assert.equal(templates.intern(spec), template);
      assert.equal(templates.vary(template, EMPTY_SPEC), plain);
      assert.equal(template.plain ?? template, plain);
      const text = JSON.stringify(spec);
      assert.equal(byText.get(text) ?? template.id, template.id);
      byText.set(text, template.id);
    }),
    { numRuns: 1000 },
  );
  assert.equal(new Set(byText.values()).size, byText.size);
});

Deno.test("templates without pods are dropped, without reading the pods on nodes", () => {
  const scheduler = new Scheduler();
  const { table, templates } = scheduler;
  scheduler.setNode({ ...EMPTY_NODE, name: "n" }, 0);
  const intern = (app: string) => templates.intern({ ...EMPTY_SPEC, labels: { app } });
  const apps = ["bound", "deleted", "bound", "pending"];
  const before = apps.map(intern);
  before.forEach((template, at) => {
    const pod = { ...EMPTY_POD, uid: `p${at}`, name: `p${at}`, template };
    if (apps[at] === "pending") scheduler.setPending(pod, "default-scheduler", 0);
    else scheduler.setAssigned(pod, "n", 0);
  });
  scheduler.removePod("p0", 0);
  scheduler.removePod("p1", 0);
  table.podsAt = () => assert.fail("the pods of a node were read");
  scheduler.dropUnused();
  assert.deepEqual(apps.map((app, at) => intern(app) === before[at]), [true, false, true, true]);
});
