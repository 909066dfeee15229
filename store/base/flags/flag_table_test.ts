/** Tests of flag tables: parsing, errors and help text. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { closest, type FlagSections, formatFlags, parseFlags } from "./flag_table.ts";
import {
  boolean,
  choice,
  file,
  integer,
  list,
  name,
  optional,
  path,
  port,
  repeatable,
  required,
  text,
} from "./flag_types.ts";

const SECTIONS = {
  "First": {
    "data-dir d": [path, "data", "directory of everything"],
    "port": [port, "6443", "port to listen on"],
    "peers": [list(name), "", "names of peers", "others"],
  },
  "Second": {
    "color": [choice(["red", "green"]), "red", "color of the output"],
    "verbose": [boolean, "false", "print more"],
    "key-file": [repeatable(path), "", "file with a key; repeatable"],
    "note": [text, "", "any text"],
    "limit": [optional(integer(1)), "", "most results"],
    "config": [file, "", "configuration file"],
  },
} as const satisfies FlagSections;

const DEFAULTS = {
  dataDir: "data",
  port: 6443,
  others: [],
  color: "red",
  verbose: false,
  keyFile: [],
  note: "",
  limit: null,
  config: null,
};

function valuesOf(...args: string[]) {
  const parsed = parseFlags(SECTIONS, args);
  assert(parsed.kind === "values", JSON.stringify(parsed));
  return parsed.values;
}

function problemsOf(...args: string[]): readonly string[] {
  const parsed = parseFlags(SECTIONS, args);
  assert(parsed.kind === "problems", JSON.stringify(parsed));
  return parsed.problems;
}

Deno.test("an absent flag has its default, and a row may name the member that it fills", () => {
  assert.deepEqual(valuesOf(), DEFAULTS);
  assert.deepEqual(valuesOf("--peers", "a,b", "--peers=c").others, ["a", "b", "c"]);
});

Deno.test("a value may be attached or follow, after one dash or two; the last one counts", () => {
  for (const args of [["--port", "1"], ["--port=1"], ["-port=1"], ["--port", "2", "--port", "1"]]) {
    assert.equal(valuesOf(...args).port, 1, args.join(" "));
  }
  for (const args of [["-d", "x"], ["-dx"], ["-d=x"], ["--data_dir", "x"]]) {
    assert.equal(valuesOf(...args).dataDir, "x", args.join(" "));
  }
  assert.equal(valuesOf("--data-dir=~/x").dataDir, `${Deno.env.get("HOME")}/x`);
  assert.equal(valuesOf("--data-dir=a/~/x").dataDir, "a/~/x");
  assert.deepEqual(valuesOf("--key-file", "a,b", "--key-file", "c").keyFile, ["a,b", "c"]);
  assert.equal(valuesOf("--note", "-").note, "-");
  assert.equal(valuesOf("--note=").note, "");
});

Deno.test("a boolean needs no value, and consumes the next argument only if it is a boolean", () => {
  assert.equal(valuesOf("--verbose").verbose, true);
  assert.equal(valuesOf("--verbose", "false").verbose, false);
  assert.equal(valuesOf("--verbose", "--port", "1").verbose, true);
});

Deno.test("checks the number of operands", () => {
  const parsed = parseFlags(SECTIONS, ["pod", "--port", "1", "--", "--web"], {
    operands: ["KIND", "NAME"],
  });
  assert.deepEqual(parsed.kind === "values" && parsed.operands, ["pod", "--web"]);
  const missing = parseFlags(SECTIONS, [], { operands: ["KIND", "NAME"] });
  assert.deepEqual(missing, { kind: "problems", problems: ["KIND NAME is missing"] });
  assert.deepEqual(problemsOf("extra"), ['unexpected argument "extra"']);
});

Deno.test("all problems are reported together, each by its flag and value", () => {
  assert.deepEqual(
    problemsOf(
      "--prot",
      "1",
      "--color",
      "blue",
      "--port=99999",
      "--limit",
      "0",
      "--data-dir",
      "",
      "--peers",
    ),
    [
      "unknown flag --prot (did you mean --port?)",
      "--peers needs a value: --peers NAME,…",
      '--data-dir "" must not be empty',
      "--port 99999 must be from 0 to 65535",
      "--color blue is not supported; choose from red, green",
      "--limit 0 must be 1 or more",
    ],
  );
  const needy = { "": { "url": [required(list(name)), "", "where to"] } } as const;
  assert.deepEqual(parseFlags(needy, []), {
    kind: "problems",
    problems: ["--url is required (where to)"],
  });
});

Deno.test("a value from another source applies if the command line has none", () => {
  const environment = (flag: string) => ({ port: "7", color: "green" })[flag];
  const parsed = parseFlags(SECTIONS, ["--port=8"], { environment });
  assert(parsed.kind === "values");
  assert.deepEqual([parsed.values.port, parsed.values.color], [8, "green"]);
});

Deno.test("any text round-trips, and no command line throws", () => {
  fc.assert(fc.property(fc.string(), (value) => valuesOf(`--note=${value}`).note === value));
  const word = fc.oneof(
    fc.string(),
    fc.constantFrom("--port", "--port=", "-d", "--", "--no", "-", "="),
  );
  fc.assert(fc.property(fc.array(word), (args) => {
    assert(["values", "help", "problems"].includes(parseFlags(SECTIONS, args).kind));
  }));
});

Deno.test("the help text has a whole line for each flag", () => {
  assert.equal(parseFlags(SECTIONS, ["--port", "1", "--help"]).kind, "help");
  const { First } = SECTIONS;
  assert.equal(
    formatFlags({ First }),
    `First:
  -d, --data-dir PATH  directory of everything (default: data)
  --port N             port to listen on (default: 6443)
  --peers NAME,…       names of peers
`,
  );
});

Deno.test("further lines of a flag's help are indented below its first line", () => {
  const Ports = { "port": [port, "1", "port to listen on\n0 = any free port"] } as const;
  assert.equal(
    formatFlags({ Ports }),
    `Ports:
  --port N  port to listen on (default: 1)
              0 = any free port
`,
  );
});

Deno.test("a long meaning continues in its column, and a long usage has its own line", () => {
  const words = (count: number) => Array(count).fill("word").join(" ");
  const Ports = {
    "port": [port, "1", words(20)],
    "port-of-a-server-with-a-very-long-name": [port, "2", "x".repeat(90)],
  } as const;
  assert.equal(
    formatFlags({ Ports }),
    `Ports:
  --port N  ${words(17)}
            ${words(3)} (default: 1)
  --port-of-a-server-with-a-very-long-name N
            ${"x".repeat(90)}
            (default: 2)
`,
  );
});

Deno.test("suggests a known word that differs in few letters", () => {
  const known = ["data-dir", "datastore-endpoint", "port", "bind"];
  assert.deepEqual(
    ["data-di", "datadir", "prot", "datastore", "kubeconfig"].map((word) => closest(word, known)),
    ["data-dir", "data-dir", "port", "datastore-endpoint", null],
  );
});
