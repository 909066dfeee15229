/** Tests of log files in CRI format: tails, times, limits, partial lines, following, rotation. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { join } from "node:path";
import fc from "fast-check";
import { LineFormatter, type LogOptions, openLog, parseLogOptions } from "./read_log.ts";

import { planRotation, rotateLog } from "./rotate.ts";

const LINES = [
  "2026-01-02T03:04:05.000000001Z stdout F one",
  "2026-01-02T03:04:06.000000001Z stderr F two",
  "2026-01-02T03:04:07.000000001Z stdout P thr",
  "2026-01-02T03:04:07.000000002Z stdout F ee",
  "",
].join("\n");
const ALL: LogOptions = {
  follow: false,
  timestamps: false,
  tailLines: null,
  limitBytes: null,
  sinceMillis: null,
  hasEnded: () => true,
};

async function show(options: Partial<LogOptions>): Promise<string> {
  const path = await Deno.makeTempFile();
  try {
    await Deno.writeTextFile(path, LINES);
    const log = await openLog(path, { ...ALL, ...options }, new AbortController().signal);
    return await new Response(log).text();
  } finally {
    await Deno.remove(path);
  }
}

const CASES: [string, Partial<LogOptions>, string][] = [
  ["everything", {}, "one\ntwo\nthree\n"],
  ["a tail", { tailLines: 3 }, "two\nthree\n"],
  ["an empty tail", { tailLines: 0 }, ""],
  ["since a time", { sinceMillis: Date.parse("2026-01-02T03:04:06Z") }, "two\nthree\n"],
  ["a limit", { limitBytes: 5 }, "one\nt"],
  [
    "one timestamp per line",
    { timestamps: true, tailLines: 2 },
    "2026-01-02T03:04:07.000000001Z three\n",
  ],
];

for (const [name, options, expected] of CASES) {
  Deno.test(`log: ${name}`, async () => assert.equal(await show(options), expected));
}

Deno.test("lines that are written during a read are omitted, unless follow is set", async () => {
  const path = await Deno.makeTempFile();
  try {
    await Deno.writeTextFile(path, LINES);
    const log = await openLog(path, { ...ALL, tailLines: 2 }, new AbortController().signal);
    await Deno.writeTextFile(path, LINES, { append: true });
    assert.equal(await new Response(log).text(), "three\n");
  } finally {
    await Deno.remove(path);
  }
});

Deno.test("options in the format of the Python client are accepted", () => {
  const parse = (text: string) => parseLogOptions(new URLSearchParams(text), 0, () => true);
  const { follow, timestamps } = parse("follow=False&timestamps=True&sinceTime=");
  assert.deepEqual([follow, timestamps], [false, true]);
});

Deno.test("timestamps have one format, regardless of the runtime's", () => {
  const formatter = new LineFormatter({ ...ALL, timestamps: true });
  const shown = (time: string) =>
    new TextDecoder().decode(formatter.push(new TextEncoder().encode(`${time} stdout F a\n`)));
  const time = "2026-01-02T03:04:05";
  assert.equal(shown(`${time}.12Z`), `${time}.120000000Z a\n`);
  assert.equal(shown(`${time}Z`), `${time}.000000000Z a\n`);
  assert.equal(shown(`${time}.123456789+00:00`), `${time}.123456789Z a\n`);
  assert.equal(shown(`${time}.5+02:00`), `${time}.500000000+02:00 a\n`);
});

Deno.test("a line can be read in several pieces", () => {
  const formatter = new LineFormatter(ALL);
  const bytes = new TextEncoder().encode(LINES);
  let text = "";
  for (let at = 0; at < bytes.length; at += 7) {
    text += new TextDecoder().decode(formatter.push(bytes.subarray(at, at + 7)));
  }
  assert.equal(text, "one\ntwo\nthree\n");
});

/** The log of a runtime that ends a record at each newline, and before each offset of `cuts`. */
function recordsOf(output: Uint8Array, cuts: ReadonlySet<number>): Uint8Array {
  const parts: Uint8Array[] = [];
  let start = 0;
  const record = (tag: string, end: number) => {
    const head = Buffer.from(`2026-01-02T03:04:05.000000001Z stdout ${tag} `);
    parts.push(head, output.subarray(start, end), Buffer.from("\n"));
    start = tag === "F" ? end + 1 : end;
  };
  output.forEach((byte, at) => {
    if (cuts.has(at)) record("P", at);
    if (byte === 10) record("F", at);
  });
  if (start < output.length) record("P", output.length);
  return Buffer.concat(parts);
}

Deno.test("any bytes are returned exactly, wherever records and reads split them", async () => {
  const path = await Deno.makeTempFile();
  const texts = fc.constantFrom("\n", "\r\n", " ", "注文", "é", "\ufeff", "\u2028", "😀");
  const piece = fc.oneof(fc.uint8Array({ maxLength: 40 }), texts.map((text) => Buffer.from(text)));
  const outputs = fc.array(piece, { size: "medium" }).map((pieces) => Buffer.concat(pieces));
  const places = fc.array(fc.nat(), { size: "medium" });
  const readSizes = fc.integer({ min: 1, max: 200 });
  await fc.assert(fc.asyncProperty(outputs, places, readSizes, async (output, cuts, size) => {
    const records = recordsOf(output, new Set(cuts.map((cut) => cut % output.length)));
    await Deno.writeFile(path, records);
    const log = await openLog(path, ALL, new AbortController().signal);
    assert.deepEqual(Buffer.concat(await Array.fromAsync(log)), output);
    const formatter = new LineFormatter(ALL);
    const shown: Uint8Array[] = [];
    for (let at = 0; at < records.length; at += size) {
      shown.push(formatter.push(records.subarray(at, at + size)));
    }
    assert.deepEqual(Buffer.concat(shown), output);
  })).finally(() => Deno.remove(path));
});

Deno.test({
  name: "the file is closed if the client disconnects before it reads",
  sanitizeResources: true,
  async fn() {
    const path = await Deno.makeTempFile();
    await Deno.writeTextFile(path, LINES);
    await openLog(path, ALL, AbortSignal.abort());
    const client = new AbortController();
    await openLog(path, ALL, client.signal);
    client.abort();
    await Deno.remove(path);
  },
});

Deno.test("with follow, later lines are returned until the container exits", async () => {
  const path = await Deno.makeTempFile();
  let ended = false;
  await Deno.writeTextFile(path, LINES);
  const options = { ...ALL, follow: true, hasEnded: () => ended };
  const log = await openLog(path, options, new AbortController().signal);
  const reader = log.getReader();
  const next = async () => new TextDecoder().decode((await reader.read()).value);
  assert.equal(await next(), "one\ntwo\nthree\n");
  await Deno.writeTextFile(path, "2026-01-02T03:04:08.0Z stdout F four\n", { append: true });
  assert.equal(await next(), "four\n");
  ended = true;
  assert.equal((await reader.read()).done, true);
  await Deno.remove(path);
});

Deno.test("invalid options are rejected by name", () => {
  const parse = (text: string) => parseLogOptions(new URLSearchParams(text), 0, () => true);
  assert.throws(() => parse("tailLines=-1"), /tailLines/);
  assert.throws(() => parse("sinceTime=yesterday"), /sinceTime/);
  assert.equal(parse("sinceSeconds=5").sinceMillis, -5_000);
});

Deno.test("with follow, reading continues in the new file after a rotation", async () => {
  const directory = await Deno.makeTempDir();
  const path = join(directory, "0.log");
  const line = (text: string) => `2026-01-02T03:04:08.0Z stdout F ${text}\n`;
  await Deno.writeTextFile(path, line("one"));
  let ended = false;
  const options = { ...ALL, follow: true, hasEnded: () => ended };
  const text = new Response(await openLog(path, options, new AbortController().signal)).text();
  const writer = await Deno.open(path, { append: true });
  const write = (words: string) => writer.write(new TextEncoder().encode(line(words)));
  const rotation = { containerId: "c", nowMillis: Date.parse("2026-01-02T03:04:09Z") };
  const runtime = {
    reopenLog: async () => {
      await write("written to the old file, before the runtime takes the new one");
      await Deno.writeTextFile(path, line("two"));
    },
  };
  await rotateLog(path, { ...rotation, runtime, limits: { mostBytes: 1e9, mostFiles: 5 } });
  await rotateLog(path, { ...rotation, runtime, limits: { mostBytes: 5, mostFiles: 5 } });
  writer.close();
  ended = true;
  const expected = "one\nwritten to the old file, before the runtime takes the new one\ntwo\n";
  assert.equal(await text, expected);
  const names = await Array.fromAsync(Deno.readDir(directory), ({ name }) => name);
  assert.deepEqual(names.sort(), ["0.log", "0.log.20260102-030409"]);
  await Deno.remove(directory, { recursive: true });
});

Deno.test("if the runtime can't reopen a log, the old file is kept", async () => {
  const directory = await Deno.makeTempDir();
  const path = join(directory, "0.log");
  await Deno.writeTextFile(path, "full");
  const runtime = { reopenLog: () => Promise.reject(new Error("no")) };
  const limits = { mostBytes: 1, mostFiles: 5 };
  await assert.rejects(rotateLog(path, { containerId: "c", nowMillis: 0, runtime, limits }), /no/);
  assert.equal(await Deno.readTextFile(path), "full");
  await Deno.remove(directory, { recursive: true });
});

Deno.test("the runtime is called to reopen a log that was deleted", async () => {
  const directory = await Deno.makeTempDir();
  const path = join(directory, "0.log");
  const runtime = { reopenLog: (id: string) => Deno.writeTextFile(path, id) };
  const limits = { mostBytes: 1e9, mostFiles: 5 };
  await rotateLog(path, { containerId: "c", nowMillis: 0, runtime, limits });
  assert.equal(await Deno.readTextFile(path), "c");
  await Deno.remove(directory, { recursive: true });
});

Deno.test("rotated files: the oldest are deleted, and the others compressed", () => {
  const names = ["l.1.gz", "l.2.gz", "l.3", "l.3.gz", "l.4.gz.tmp", "l.4", "l.5"];
  assert.deepEqual(planRotation(names, 5), {
    remove: ["l.3", "l.4.gz.tmp", "l.1.gz", "l.2.gz"],
    compress: ["l.4", "l.5"],
  });
  assert.deepEqual(planRotation(["l.1"], 1), { remove: ["l.1"], compress: [] });
});

Deno.test("follow works if the machine has no free inotify watches", async () => {
  const { watchFs } = Deno;
  const path = await Deno.makeTempFile();
  await Deno.writeTextFile(path, LINES);
  let hasEnded = false;
  try {
    Deno.watchFs = () => {
      throw new Error("No space left on device (os error 28)");
    };
    const options = { ...ALL, follow: true, tailLines: 2, hasEnded: () => hasEnded };
    const log = await openLog(path, options, new AbortController().signal);
    const text = new Response(log).text();
    await Deno.writeTextFile(path, "2026-01-02T03:04:08Z stdout F more\n", { append: true });
    hasEnded = true;
    assert.equal(await text, "three\nmore\n");
  } finally {
    Deno.watchFs = watchFs;
    await Deno.remove(path);
  }
});
