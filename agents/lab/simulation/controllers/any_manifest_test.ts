/** Tests of manifests with random values: each is read, or skipped with a reason. */
import fc from "fast-check";
import { objectsOf } from "../../workloads/traces/manifests.ts";
import type { SkippedRow } from "../../workload.ts";
import { fromObjects } from "./load_objects.ts";

const template = {
  metadata: { labels: { app: "a" }, annotations: { "balsa.dev/duration": "1h" } },
  spec: {
    containers: [{ name: "c", image: "i", resources: { requests: { cpu: "1" } } }],
    tolerations: [{ key: "k", operator: "Exists" }],
    affinity: { nodeAffinity: {} },
  },
};
const claims = [{ metadata: { name: "c" }, spec: { storageClassName: "fast" } }];
const metadata = { name: "a", labels: { a: "b" }, annotations: {}, ownerReferences: [] };
const OBJECTS: readonly object[] = [
  { apiVersion: "v1", kind: "Node", metadata, spec: { taints: [] }, status: { allocatable: {} } },
  { apiVersion: "v1", kind: "Pod", metadata, spec: template.spec, status: {} },
  { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata, spec: { volumeName: "v" } },
  { apiVersion: "v1", kind: "Service", metadata, spec: { selector: { app: "a" } } },
  { apiVersion: "batch/v1", kind: "Job", metadata, spec: { parallelism: 2, template } },
  {
    apiVersion: "batch/v1",
    kind: "CronJob",
    metadata,
    spec: { schedule: "* * * * *", jobTemplate: { spec: { template } } },
  },
  {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata,
    spec: { template, volumeClaimTemplates: claims },
  },
];

/** The path of every value inside a value. */
function* placesIn(value: unknown, path: readonly string[] = []): Iterable<readonly string[]> {
  if (path.length > 0) yield path;
  if (typeof value !== "object" || value === null) return;
  for (const [key, part] of Object.entries(value)) yield* placesIn(part, [...path, key]);
}

function replaced(value: unknown, [key, ...rest]: readonly string[], by: unknown): unknown {
  if (key === undefined) return by;
  const copy = structuredClone(value) as Record<string, unknown>;
  copy[key] = replaced(copy[key], rest, by);
  return copy;
}

const PLACES = OBJECTS.flatMap((object) => [...placesIn(object)].map((path) => ({ object, path })));

Deno.test("a manifest with random values is read, or skipped with a reason", () => {
  const anything = fc.constantFrom<unknown>(
    null,
    "",
    "x",
    -1,
    1e30,
    true,
    [],
    [null],
    {},
    { a: 1 },
  );
  fc.assert(
    fc.property(fc.constantFrom(...PLACES), anything, ({ object, path }, by) => {
      const text = JSON.stringify(replaced(object, path, by));
      const skipped: SkippedRow[] = [];
      const found = objectsOf([{ name: "m.yaml", text }], (row) => skipped.push(row));
      const read = fromObjects(found);
      return [...skipped, ...read.skipped].every(({ reason }) => reason !== "");
    }),
    { numRuns: 2_000 },
  );
});
