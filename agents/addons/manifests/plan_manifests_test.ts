/**
 * Tests of the manifests directory's plan: applied and dropped objects, relevant files, and
 * records.
 */
import assert from "node:assert/strict";
import { formatRecord, parseRecord, recordName } from "./manifest_records.ts";
import {
  droppedObjects,
  identityOf,
  type ManifestFile,
  type ManifestRecord,
  manifestsAmong,
  NO_RECORD,
  type ObjectReference,
  objectsToApply,
  recordOf,
  runsOnce,
  unnamedObjects,
} from "./plan_manifests.ts";
import { parseInSlices, parseSteps } from "./read_manifests.ts";

function parseManifest(file: string, text: string): ManifestFile {
  const steps = parseSteps(file, text);
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}

const reference = (text: string): ObjectReference => {
  const [apiVersion, kind, namespace, name] = text.split(" ");
  return { apiVersion, kind, namespace, name };
};

const document = (text: string): string => {
  const { apiVersion, kind, name, namespace } = reference(text);
  return `---\napiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: {name: ${name}` +
    `${namespace === "" ? "" : `, namespace: ${namespace}`}}\n`;
};

const file = (...objects: string[]): ManifestFile =>
  parseManifest("x.yaml", objects.map(document).join(""));

/** The record after the file was applied, which previously had these objects. */
const recordFor = (content: ManifestFile, ...objects: string[]): ManifestRecord =>
  recordOf(content, { ...NO_RECORD, objects: objects.map(reference) }, {
    applied: content.objects.map(({ reference }) => reference),
    problems: [],
  });

/** Names of the objects that would be deleted without further changes. */
function unnamed(
  files: Record<string, ManifestFile>,
  records: Record<string, ManifestRecord>,
): readonly string[] {
  const all = new Map(Object.entries(files));
  const dropped = droppedObjects(all, new Map(Object.entries(records)));
  return unnamedObjects(all, Object.values(records), dropped).map(({ name }) => name);
}

Deno.test("an object is dropped if it was removed from its file, regardless of its API version", () => {
  const now = file("v1 Service a web", "apps/v1 Deployment b web", "policy/v1 X a b");
  const before = recordFor(
    now,
    ...["v1 Service a web", "apps/v1 Deployment a old", "policy/v1beta1 X a b"],
  );
  assert.deepEqual(unnamed({ "a.yaml": now }, { "a.yaml": before }), ["old"]);
});

Deno.test("an object is kept while another file, or its record, contains it", () => {
  const [empty, moved] = [file(), file("v1 Namespace  shop")];
  const record = recordFor(empty, "v1 Namespace  shop");
  assert.deepEqual(unnamed({ a: empty }, { a: record }), ["shop"]);
  assert.deepEqual(unnamed({ a: empty, b: moved }, { a: record }), []);
  // b was deleted, or can't be applied completely.
  assert.deepEqual(
    unnamed({ a: empty }, { a: record, b: recordFor(moved, "v1 Namespace  shop") }),
    [],
  );
  const broken = parseManifest("b", "kind: [\nname: shop\n");
  assert.notEqual(broken.problem, "");
  assert.deepEqual(unnamed({ a: empty, b: broken }, { a: record }), []);
});

Deno.test("a namespace is kept while a file contains objects in it", () => {
  const inside = file("v1 ConfigMap shop prices");
  const record = recordFor(file(), "v1 Namespace  shop", "v1 Namespace  other");
  assert.deepEqual(unnamed({ a: file(), b: inside }, { a: record }), ["other"]);
});

Deno.test("cluster-scoped custom resources are found with any namespace in the manifest", () => {
  const content = file("example.com/v1 Zone shop eu");
  const record = recordFor(content, "example.com/v1 Zone  eu");
  assert.deepEqual(unnamed({ a: content }, { a: record }), []);
  assert.deepEqual(objectsToApply(content, record, () => false), []);
});

Deno.test("of an unchanged file only new and absent objects are applied", () => {
  const content = file("v1 ConfigMap a one", "v1 ConfigMap a two", "v1 ConfigMap a three");
  const applied = recordFor(content);
  const record = { ...applied, objects: applied.objects.slice(0, 2) };
  const names = (before: ManifestRecord) =>
    objectsToApply(content, before, ({ reference }) => reference.name === "two")
      .map(({ reference }) => reference.name);
  assert.deepEqual(names(record), ["two", "three"]);
  assert.deepEqual(names({ ...record, checksum: "" }), ["two", "three"]);
});

Deno.test("completed Jobs and pods are not run again", () => {
  const pod = (restartPolicy?: string) => ({
    apiVersion: "v1",
    kind: "Pod",
    metadata: {},
    spec: { restartPolicy },
  });
  const job = { apiVersion: "batch/v1", kind: "Job", metadata: {} };
  assert.deepEqual([job, pod("Never"), pod("Always"), pod()].map(runsOnce), [
    true,
    true,
    false,
    false,
  ]);
});

Deno.test("each path has its own record, with any characters", () => {
  const paths = [
    ...["магазин.yaml", "блог.yaml", "データ.yaml", "apps/web.yaml", "apps-web.yaml"],
    ...["Apps-Web.yaml", "App (1).yaml", "-.yaml", `${"x".repeat(250)}.yaml`],
  ];
  const names = [...paths, ...paths].map((path, at) =>
    recordName(at < paths.length ? "" : "s1", path)
  );
  assert.equal(new Set(names).size, 2 * paths.length);
  for (const name of names) assert.match(name, /^[a-z0-9]([-a-z0-9]{0,251}[a-z0-9])$/);
});

Deno.test("a record is read unchanged, and other ConfigMaps are ignored", () => {
  const [objects, dropped] = [[reference("v1 Pod a b")], [reference("v1 Pod a c")]];
  const record = { checksum: "abc", objects, dropped, problem: "line 3: no" };
  const stored = parseRecord(formatRecord("s1", "apps/Web app.yaml", record));
  const name = recordName("s1", "apps/Web app.yaml");
  assert.deepEqual(stored, { name, file: "apps/Web app.yaml", server: "s1", record });
  assert.equal(parseRecord({ metadata: { name: "x" } }), null);
  for (const objects of ["{", "{}", "[1]", '[{"kind":"Pod"}]']) {
    const data = { file: "a.yaml", checksum: "abc", objects };
    assert.deepEqual(parseRecord({ metadata: { name: "x" }, data })?.record, NO_RECORD);
  }
});

Deno.test("files with objects, except skipped and hidden ones", () => {
  const names = ["b.YAML", "a.json", "c.yml", "c.yml.skip", "notes.txt", "b.yaml~", "x/d.yml"];
  const hidden = ["._b.yaml", ".#b.yaml", "x/.git/config.yaml", ".hidden.json"];
  assert.deepEqual(manifestsAmong([...names, ...hidden]), ["a.json", "b.YAML", "x/d.yml"]);
});

Deno.test("a long manifest leaves time for other work between its documents", async () => {
  const comment = `# ${"x".repeat(20)}\n`.repeat(2_000);
  const text = Array.from({ length: 20 }, (_, i) => document(`v1 Pod a p${i}`) + comment).join("");
  let turns = 0;
  const timer = setInterval(() => turns++, 0);
  const parsed = await parseInSlices("x.yaml", text);
  clearInterval(timer);
  assert(turns > 1);
  assert.deepEqual(parsed, parseManifest("x.yaml", text));
});

Deno.test("an object's identity has no version", () => {
  const [old, now] = ["policy/v1beta1 X a b", "policy/v1 X a b"].map(reference);
  assert.equal(identityOf(old), identityOf(now));
  assert.notEqual(identityOf(old), identityOf({ ...old, apiVersion: "v1" }));
});
