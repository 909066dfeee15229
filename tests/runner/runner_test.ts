/** Tests of the test runner: selection, order, leaks and reports. */
import assert from "node:assert/strict";
import { relative } from "node:path";
import { settle } from "../../agents/machine/manual_clock.ts";
import { projectRoot, readSourceTree } from "../source_tree.ts";
import { affectedTests } from "./affected.ts";
import { hasPart } from "./alone.ts";
import { failedTests, formatFailures, recordFailure } from "./failures.ts";
import { sanitizerFlags, UNCHECKED } from "./leaks.ts";
import {
  EMULATED,
  formatDurations,
  isSystemTest,
  LONGEST,
  orderFiles,
  runSystemTests,
  WITH_WORKERS,
} from "./system_tests.ts";
import { countTests, inLanes, runDeno, splitTimes } from "./test_run.ts";
import { runGroup } from "./unit_tests.ts";

Deno.test("the longest files are first, and no file is left out", () => {
  const files = ["tests/clients/admission_test.ts", ...LONGEST.toReversed()];
  assert.deepEqual(orderFiles(files), [...LONGEST, "tests/clients/admission_test.ts"]);
  assert.deepEqual(orderFiles(files.slice(0, 2)), [LONGEST.at(-1), files[0]]);
});

Deno.test("the lists of the runner name existing tests", () => {
  const files = new Map(readSourceTree().map((file) => [file.path, file]));
  for (const paths of [[EMULATED, ...LONGEST], WITH_WORKERS]) {
    const isUnknown = (path: string) => !files.has(path) || !isSystemTest(files.get(path)!);
    assert.deepEqual(paths.filter(isUnknown), []);
    assert.equal(new Set(paths).size, paths.length);
  }
  assert.deepEqual(
    UNCHECKED.filter((prefix) => !files.keys().some((path) => path.startsWith(prefix))),
    [],
  );
  assert.equal(isSystemTest(files.get("tests/runner/runner_test.ts")!), false);
});

Deno.test("leaks are checked in tests without real I/O", () => {
  assert.equal(sanitizerFlags(["agents/apiserver/time_slice_test.ts"]).length, 0);
  assert.equal(sanitizerFlags(["store/member/member_test.ts"]).length, 0);
  assert.equal(sanitizerFlags(["scheduler/model_test.ts"]).length, 2);
});

const MARK = "[alone" + "]";

/** Runs a function with a file of tests. */
async function withTests(lines: readonly string[], run: (path: string) => Promise<void>) {
  await using stack = new AsyncDisposableStack();
  const path = stack.adopt(await Deno.makeTempFile({ suffix: "_test.ts" }), Deno.remove);
  await Deno.writeTextFile(path, lines.join("\n"));
  await run(relative(projectRoot(), path));
}

Deno.test("each test runs once: alone or with the others", () => {
  const lines = [`${MARK} a`, "b", "c"].map((name) => `Deno.test("${name}", () => {});`);
  assert.equal(hasPart({ text: lines[0] }, "shared"), false);
  assert.equal(hasPart({ text: lines[1] }, "alone"), false);
  return withTests(lines, async (path) => {
    const [alone] = await runSystemTests([path], { part: "alone" });
    const [shared] = await runSystemTests([path], { part: "shared" });
    assert.deepEqual([alone.passed, shared.passed], [1, 2], alone.text + shared.text);
  });
});

Deno.test("a leak fails a unit test, and failures are recorded and ranked", () => {
  const lines = [
    `Deno.test("timer", () => void setTimeout(() => {}, 1e6));`,
    `Deno.test("file", () => void Deno.openSync("deno.json"));`,
    `Deno.test("neither", () => {});`,
  ];
  return withTests(lines, async (path) => {
    const { passed, text } = await runGroup({ name: "leaks", files: [path] });
    assert.deepEqual([passed, failedTests(text)], [1, ["timer", "file"]], text);
    const directory = await Deno.makeTempDir();
    recordFailure("lint", "a problem", directory);
    recordFailure("leaks", text, directory);
    const output = recordFailure("leaks", text, directory);
    const ranked = formatFailures(directory);
    assert.deepEqual(ranked.slice(0, 2), ["2 × leaks: timer", `    last: ${output}`]);
    assert.equal(ranked.at(-2), "1 × lint");
    assert.equal(await Deno.readTextFile(output), text);
    await Deno.remove(directory, { recursive: true });
  });
});

Deno.test("a job is reported when it ends, and a lane opens when its promise resolves", async () => {
  const events: string[] = [];
  const second = Promise.withResolvers<void>();
  const run = async (job: string) => {
    events.push(`start ${job}`);
    if (job === "b") second.resolve();
    await settle();
    return job;
  };
  await inLanes(["a", "b", "c"], [null, second.promise], run, (job) => events.push(`end ${job}`));
  assert.deepEqual(events.slice(0, 4), ["start a", "end a", "start b", "start c"]);
  assert.equal(events.length, 6);
});

Deno.test("a failed stop does not replace the error of a system test", () => {
  const lines = [
    `import { checkStop, systemTest as test } from "${import.meta.resolve("../system/tools.ts")}";`,
    `const crashed = { stop: () => Promise.resolve(3) };`,
    `test("a", [], async () => { try { throw Error("real"); } finally { await checkStop(crashed); } });`,
    `test("b", [], () => checkStop(crashed));`,
  ];
  return withTests(lines, async (path) => {
    const [{ text }] = await runSystemTests([path]);
    assert.deepEqual(text.match(/(?<=^error: Error: ).*/gm), ["real", "exit code 3 after:"], text);
  });
});

Deno.test("a change affects the tests that import, start or read its files", () => {
  const distanceOf = (changed: string, test: string) =>
    affectedTests([changed], readSourceTree()).find(({ path }) => path === test)?.distance;
  const [slices, own] = ["agents/apiserver/time_slice.ts", "agents/apiserver/time_slice_test.ts"];
  assert.equal(distanceOf(own, own), 0);
  assert.equal(distanceOf(slices, own), 1);
  assert.equal(distanceOf(slices, "tests/architecture_test.ts"), 0);
  assert.equal(distanceOf(slices, "scheduler/model_test.ts"), undefined);
  assert(distanceOf(slices, "tests/clients/rbac_test.ts")! > 2);
  assert.equal(distanceOf("agents/addons/dns/resolver.ts", "tests/clients/dns_test.ts"), 2);
  const goldens = "tests/clients/kubectl/goldens_test.ts";
  assert.equal(distanceOf("tests/golden/kubectl/get.txt", goldens), 1);
  assert.notEqual(distanceOf("deno.lock", own), undefined);
});

Deno.test("the table shows the files with the most processor time, and the sum of all", () => {
  const runs = [["a", 50, 1.2], ["b", 200, 100], ["c", 30, 20.6]] as const;
  const durations = runs.map(([path, seconds, cpuSeconds]) => ({ path, seconds, cpuSeconds }));
  assert.deepEqual(formatDurations(durations, 2), [
    "     CPU elapsed",
    "   100 s   200 s  b",
    "    21 s    30 s  c",
    "   122 s   280 s  all 3 runs",
  ]);
});

Deno.test("a run reports its processor time, and keeps its output and exit code", async () => {
  const output = "ok\n0m0.25s 0m0.25s\n1m2.000000s 0m3.000000s\n";
  assert.deepEqual(splitTimes(output), { text: "ok\n", cpuSeconds: 65.5 });
  const busy = "while (process.cpuUsage().user < 100_000); console.log('a'); Deno.exit(3)";
  const { success, text, cpuSeconds } = await runDeno(["eval", "--no-config", busy]);
  assert.deepEqual([success, text], [false, "a\n"]);
  assert(cpuSeconds > 0.05, `${cpuSeconds} s`);
});

Deno.test("a run of tests that ends without a result counts as a failure", () => {
  const counts = (passed: number, failed: number, ignored: number) => ({ passed, failed, ignored });
  assert.deepEqual(countTests(true, "ok | 3 passed | 0 failed | 1 ignored (2s)"), counts(3, 0, 1));
  assert.deepEqual(countTests(false, "FAILED | 3 passed | 2 failed (2s)"), counts(3, 2, 0));
  assert.deepEqual(countTests(false, "error: Module not found"), counts(0, 1, 0));
});
