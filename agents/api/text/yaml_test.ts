/**
 * Tests of YAML: parsed like Kubernetes' own parsers, and written so that all of them read the
 * same.
 */
import assert from "node:assert/strict";
import fc, { ANY_CHARACTER } from "fast-check";
import { parseConfigText } from "./config_text.ts";
import { formatYaml, parseYaml } from "./yaml.ts";

const read = (text: string) => parseYaml(text).value;

Deno.test("YAML: plain scalars have the types of YAML 1.1, as in Go's parser", () => {
  const cases: readonly [string, unknown][] = [
    ["0644", 420],
    ["-0644", -420],
    ["0o17", 15],
    ["0x1F", 31],
    ["0b11", 3],
    ["08", 8],
    ["1_000", 1000],
    ["+1", 1],
    ["1e3", 1000],
    [".5", 0.5],
    ["1.", 1],
    ["18446744073709551615", 18446744073709551615],
    ["1e400", "1e400"],
    ["0x", "0x"],
    ["_1", "_1"],
    ["1.2.3", "1.2.3"],
    ["12:30", "12:30"],
    ["2001-01-01", "2001-01-01"],
    ["yes", true],
    ["On", true],
    ["y", true],
    ["NO", false],
    ["off", false],
    ["yEs", "yEs"],
    ["~", null],
    ["", null],
    ["Null", null],
    ['"yes"', "yes"],
    ["'0644'", "0644"],
    ["!!str 0644", "0644"],
    ['!!int "0644"', 420],
    ["!!float 3", 3],
    ["!!binary aGk=", "hi"],
    ["!mine 12", "12"],
  ];
  for (const [text, value] of cases) assert.deepEqual(read(`a: ${text}`), { a: value }, text);
});

Deno.test("YAML: keys are always strings", () => {
  const text = "yes: 1\n0x10: 2\n1.50: 3\n1e6: 4\n9007199254740993: 5\n'no': 6\n";
  assert.deepEqual(read(text), {
    true: 1,
    16: 2,
    1.5: 3,
    "1e+06": 4,
    "9007199254740993": 5,
    no: 6,
  });
  assert.deepEqual(Object.keys(read("__proto__: {a: 1}") as object), ["__proto__"]);
});

Deno.test("YAML: anchors, aliases and merge keys", () => {
  assert.deepEqual(read("a: &x {b: 1}\nc: *x\nd: &x 2\ne: *x\n"), {
    a: { b: 1 },
    c: { b: 1 },
    d: 2,
    e: 2,
  });
  assert.deepEqual(read("a: &x {p: 1, q: 1}\nb: {<<: *x, q: 2}"), {
    a: { p: 1, q: 1 },
    b: { p: 1, q: 2 },
  });
  assert.deepEqual(read("{<<: [{a: 1}, {a: 2, b: 2}], '<<': 3}"), { a: 1, b: 2, "<<": 3 });
  // In Go's parser, a merged value overrides an earlier key.
  assert.deepEqual(read("{a: 1, <<: {a: 2}}"), { a: 2 });
});

Deno.test("YAML: the last of several equal keys counts, and duplicates are reported", () => {
  const { value, duplicates } = parseYaml("a: 1\nb: {c: 1,\n  c: 2}\na: 3\n");
  assert.deepEqual(value, { a: 3, b: { c: 2 } });
  assert.deepEqual(duplicates, [
    'line 3: key "c" already set in map',
    'line 4: key "a" already set in map',
  ]);
});

Deno.test("YAML: ignores empty documents around the only one", () => {
  for (const text of ["a: 1", "---\na: 1\n---\n", "# x\n---\n---\na: 1\n...\n"]) {
    assert.deepEqual(read(text), { a: 1 }, text);
  }
  for (const text of ["", "---\n", "# x\n"]) assert.equal(read(text), null, text);
});

Deno.test("YAML: a block scalar ends with a line break only if the text does", () => {
  assert.deepEqual(read("a: |\n  x"), { a: "x" });
  assert.deepEqual(read("a: |\n  x\n"), { a: "x\n" });
  assert.deepEqual(read("a: |\n  x\nb: >\n  y"), { a: "x\n", b: "y" });
});

Deno.test("YAML: quoted text needs no indentation, and can escape an apostrophe", () => {
  for (const quote of ['"', "'"]) {
    const text = `a:\n  b: ${quote}one\n  two\n\nthree${quote}\n  c: 1\n`;
    for (const end of ["\n", "\r\n"]) {
      assert.deepEqual(read(text.replaceAll("\n", end)), { a: { b: "one two\nthree", c: 1 } });
    }
    assert.throws(() => read(`${text}d: .inf`), /yaml: line 7: /);
    assert.throws(() => read(`a: ${quote}one\n---\ntwo${quote}`), /Missing closing/);
  }
  assert.deepEqual(read(String.raw`{"it\'s": "\\'\\\'", b: '\'}`), { "it's": "\\'\\'", b: "\\" });
  assert.deepEqual(read(`a: "\\'"\nb: |\n  "\\'"`), { a: "'", b: `"\\'"` });
});

Deno.test("YAML: errors name the line and omit values", () => {
  const cases: readonly [string, RegExp][] = [
    ["a: 1\n\tb: hunter2", /^yaml: line 2: /],
    ["a: hunter2: 1", /^yaml: line 1: /],
    ["\n```yaml\na: hunter2\n```\n", /^yaml: line 2: ``` is Markdown, not YAML; remove this line/],
    ["a:\u00a0hunter2\nb: 1", /^yaml: line 1: .*; the line has a no-break space/],
    ["a: 1\n---\nb: hunter2", /^yaml: line 2: a second document begins here; only one is read$/],
    ["a: 1\nb: .inf", /^yaml: line 2: JSON has no infinite numbers$/],
    ["a: !!int hunter2", /^yaml: line 1: the value is not of type !!int$/],
    ["a: [hunter2", /^yaml: line 1: /],
    ["a: *x", /^yaml: line 1: unknown anchor 'x'$/],
    ["a: &x [*x]", /^yaml: line 1: the value of an anchor contains itself$/],
    ["~: hunter2", /^yaml: line 1: null can't be a key$/],
    ["? [a]\n: hunter2", /^yaml: line 1: a list or a map can't be a key$/],
    ["<<: hunter2", /^yaml: line 1: map merge requires map or sequence of maps as the value$/],
    ["%YAML 1.2\n---\na: no", /^yaml: line 1: only YAML 1.1 is read$/],
    ["%a: hunter2", /^yaml: line 1: /],
    ["- ".repeat(100_000) + "a", /^yaml: exceeded max depth$/],
    ["[".repeat(100_000), /^yaml: exceeded max depth$/],
  ];
  for (const [text, message] of cases) {
    assert.throws(() => parseYaml(text), (error: Error) => {
      assert(error instanceof SyntaxError, `${text.slice(0, 40)}: ${error}`);
      assert.match(error.message, message);
      assert(!error.message.includes("hunter2"), error.message);
      return true;
    });
  }
});

Deno.test("YAML: limits the expansion of aliases", () => {
  let text = "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n";
  for (let i = 1; i < 12; i++) text += `a${i}: &a${i} [${Array(10).fill(`*a${i - 1}`)}]\n`;
  assert.throws(() => parseYaml(text), /document contains excessive aliasing/);
});

Deno.test("YAML: quotes strings that would parse as another type", () => {
  const quoted = ["no", "Y", "0644", "0o17", "1e3", "12:30", "2001-01-01", "~", "null", "", "<<"];
  for (const text of quoted) assert.equal(formatYaml({ a: text }), `a: "${text}"\n`);
  for (const text of ["nope", "1.2.3", "10.0.0.1", "v1", "80/TCP", "a:b"]) {
    assert.equal(formatYaml({ a: text }), `a: ${text}\n`);
  }
  assert.equal(formatYaml({ no: "x\u2028y\ufeff" }), '"no": "x\\u2028y\\ufeff"\n');
  for (const a of [" \n", "\n \n", "a\n\tb"]) assert.deepEqual(read(formatYaml({ a })), { a });
  const shared = { b: 1 };
  assert.equal(formatYaml({ a: shared, c: shared }), "a:\n  b: 1\nc:\n  b: 1\n");
});

Deno.test("YAML: written values survive a round trip", () => {
  const text = fc.oneof(
    fc.string({ unit: "grapheme" }),
    fc.string({ unit: ANY_CHARACTER }).map((it) => it.toWellFormed()),
    fc.stringMatching(/^[-+.0-9a-fxobenyYN:_~ \t\n#'"|>&*!%@?[\]{},]{0,8}$/),
  );
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { depthSize: "small" },
      text,
      fc.integer(),
      fc.double({ noNaN: true, noDefaultInfinity: true }).map((it) => it + 0),
      fc.boolean(),
      fc.constant(null),
      fc.array(tie("value"), { maxLength: 4 }),
      fc.dictionary(text, tie("value"), { maxKeys: 4, noNullPrototype: true }),
    ),
  }));
  const wrapped = value.map((it) => JSON.parse(JSON.stringify({ it })));
  fc.assert(fc.property(wrapped, (it) => assert.deepEqual(read(formatYaml(it)), it)), {
    numRuns: 200,
  });
});

Deno.test("YAML: in a configuration, null is an absent value and duplicate keys are rejected", () => {
  const text = '{a: null, b: {c: ~, d: [{e: null}, 1]}, "f":, __proto__: 1}';
  assert.equal(JSON.stringify(parseConfigText(text)), '{"b":{"d":[{},1]},"__proto__":1}');
  assert.throws(() => parseConfigText("# x\n---\n"), /^SyntaxError: the file is empty, or has /);
  assert.equal(parseConfigText("# x\n---\n", { isOptional: true }), null);
  assert.throws(() => parseConfigText("a: 1\na: 2"), /^SyntaxError: yaml: line 2: key "a" already/);
});

Deno.test("only lists and maps count as depth, not brackets in texts and comments", () => {
  const colours = "\\033[32m{".repeat(600);
  for (const text of [`a: |-\n  ${colours}`, `a: '${colours}'`, `a: ${colours} # ${colours}`]) {
    assert.deepEqual(parseYaml(text).value, { a: colours });
  }
  const nested = (depth: number) => `${"[".repeat(depth)}1${"]".repeat(depth)}`;
  assert.equal(JSON.stringify(parseYaml(nested(500)).value), nested(500));
  assert.throws(() => parseYaml(nested(501)), /exceeded max depth/);
  // Closing brackets in texts must not hide the depth.
  assert.throws(() => parseYaml('["]",'.repeat(600) + "]".repeat(600)), /exceeded max depth/);
});
