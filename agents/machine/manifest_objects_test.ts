/** Tests of Kubernetes objects in files: YAML documents, lists, and consecutive JSON objects. */
import assert from "node:assert/strict";
import { objectsIn } from "../api/text/manifest_objects.ts";

const found = (text: string) =>
  Array.from(objectsIn("f", text), ({ line, object }) => `${line} ${object.metadata?.name}`);

Deno.test("each object has the first line of its document", () => {
  const one = (name: string) => `{"kind":"A","metadata":{"name":"${name}","x":"}\\"{"}}`;
  const rows: [text: string, objects: string[]][] = [
    [`${one("a")}\n${one("b")}\n`, ["1 a", "2 b"]],
    [`${one("a")}${one("b")}`, ["1 a", "1 b"]],
    [`${one("a")}\n---\n\n${one("b")} ${one("c")}\n`, ["1 a", "2 b", "4 c"]],
    [`{kind: A, metadata: {name: a}} # }{\n`, ["1 a"]],
    ["{kind: A, metadata: {name: 'a\"}{'}}", ['1 a"}{']],
    [`{"items":[${one("a")},${one("b")}]}`, ["1 a", "1 b"]],
    ["kind: A\nmetadata: {name: a}\n---\n# nothing\n---\nmetadata: {name: b}", ["1 a", "5 b"]],
    ["", []],
    ["items: [null, 3, {metadata: {name: a}}]", ["1 a"]],
  ];
  for (const [text, objects] of rows) assert.deepEqual(found(text), objects, text);
});

Deno.test("the items of a typed list get its kind and version", () => {
  const typesIn = (text: string) =>
    Array.from(objectsIn("f", text), ({ object }) => `${object.apiVersion} ${object.kind}`);
  const items = "[{metadata: {name: a}}, {apiVersion: v2, kind: B}]";
  assert.deepEqual(typesIn(`{apiVersion: v1, kind: NodeList, items: ${items}}`), [
    "v1 Node",
    "v2 B",
  ]);
  assert.deepEqual(typesIn("{apiVersion: v1, kind: PodList, items: null}"), []);
});

Deno.test("an error has its line number in the whole file", () => {
  assert.throws(() => found('{"a":1}\n{"b":[}\n'), /^SyntaxError: f: yaml: line 2: /);
  assert.throws(() => found("a: 1\n---\nb: [\n"), /^SyntaxError: f: yaml: line [34]: /);
});

Deno.test("a list that kubectl has not printed to its end is rejected", () => {
  const text = "apiVersion: v1\nitems:\n- apiVersion: v1\n  kind: Pod\n";
  assert.throws(() => [...objectsIn("cut.yaml", text)], /cut.yaml: line 1: the list has no kind/);
  assert.equal([...objectsIn("whole.yaml", `${text}kind: List\n`)].length, 1);
});
