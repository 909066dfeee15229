/**
 * The whole check of the project, in one command: set-up, format, lint, types, tests.
 * BALSA_FORBID_SKIPS=1 turns a skip into a failure. Prints each step with its time, each failure
 * when it occurs, and a last line `N passed, M failed`; the exit code is 1 on any failure.
 */
import { WORKERS_VARIABLE } from "../store/base/threads/cores.ts";
import { formatFailures } from "./runner/failures.ts";
import { sanitizerFlags } from "./runner/leaks.ts";
import { ownDirectories } from "./runner/own_directories.ts";
import { ownNetwork } from "./runner/own_network.ts";
import { Report } from "./runner/report.ts";
import {
  EMULATED,
  formatDurations,
  isSystemTest,
  runSystemTests,
  TEST_WORKERS,
  WITH_WORKERS,
} from "./runner/system_tests.ts";
import { LOCKED, LOW_PRIORITY, runTests, showTests, type TimedRun } from "./runner/test_run.ts";
import { isSimulation, runSimulations, runUnitTests } from "./runner/unit_tests.ts";
import { readSourceTree } from "./source_tree.ts";
import { ensureTools } from "./system/tools.ts";

const USAGE = `deno task test [--no-install] [FILE_test.ts …]: format, lint, types and all tests

  FILE_test.ts   run only the tests of these files
  --no-install   install no Debian packages; tests whose programs are missing say SKIP
                 (as root on Debian, missing ones are otherwise installed with apt-get)
  --failures     list the tests that have failed on this machine, the most frequent first`;

const report = new Report();

/** Format, lint and types, which need no other programs. */
async function checkSources(): Promise<void> {
  // The type check uses one processor for a minute.
  const types = report.step("types", ["check", "--quiet", ...LOCKED]);
  await report.step("format", ["fmt", "--check"]);
  await report.step("lint", ["lint"]);
  await types;
}

async function runExamples(): Promise<readonly TimedRun[]> {
  const run = await runTests(
    "examples",
    ["--doc", "store/mod.ts", "scheduler/mod.ts"],
    LOW_PRIORITY,
  );
  report.add(run);
  return [run];
}

/** @param sources resolves when format, lint and types are checked */
async function runAll(sources: Promise<void>): Promise<void> {
  const files = readSourceTree().filter(({ path }) => path.endsWith("_test.ts"));
  const system = files.filter(isSystemTest).map(({ path }) => path);
  const others = files.map(({ path }) => path).filter((path) => !system.includes(path));
  const onRun = report.add;
  const all: TimedRun[] = [];
  const phase = async (name: string, running: Promise<readonly TimedRun[]>) => {
    const runs = await running;
    report.summarize(name, runs);
    all.push(...runs);
  };
  const emulated = phase("installation on Debian 13", runSystemTests([EMULATED], { onRun }));
  const simulations = phase("simulations", runSimulations(others.filter(isSimulation), onRun));
  await sources;
  await phase(
    "unit and model tests",
    runUnitTests(others.filter((path) => !isSimulation(path)), onRun),
  );
  await phase("examples in the documentation", runExamples());
  // With more than two files per free processor, timeouts expire on two cores.
  const lanes = [null, null, emulated, emulated];
  const rest = system.filter((path) => path !== EMULATED);
  await phase("system tests", runSystemTests(rest, { part: "shared", lanes, onRun }));
  await Promise.all([emulated, simulations]);
  await phase("tests that run alone", runSystemTests(rest, { part: "alone", onRun }));
  for (const line of formatDurations(all)) console.log(line);
}

/** @returns the exit code */
async function main(): Promise<number> {
  if (Deno.args.join() === "--failures") {
    console.log(formatFailures().join("\n"));
    return 0;
  }
  const named = Deno.args.filter((argument) => argument.endsWith("_test.ts"));
  const unknown = Deno.args.filter((one) => one !== "--no-install" && !named.includes(one));
  if (unknown.length > 0) {
    console.log(`${USAGE}${unknown.includes("--help") ? "" : `\nunknown: ${unknown.join(" ")}`}`);
    return unknown.includes("--help") ? 0 : 2;
  }
  // Programs that tests start in a network namespace can't download their packages.
  await report.step("packages", ["install", ...LOCKED]);
  const sources = named.length > 0 ? Promise.resolve() : checkSources();
  if (!Deno.args.includes("--no-install")) await ensureTools(report.say);
  if (named.length > 0) {
    const isUnit = !readSourceTree().some((file) =>
      named.includes(file.path) && isSystemTest(file)
    );
    if (named.every((path) => WITH_WORKERS.includes(path))) {
      Deno.env.set(WORKERS_VARIABLE, `${TEST_WORKERS}`);
    }
    const isMachine = named.some((path) => path.startsWith("tests/machine/"));
    const inside = isUnit || isMachine ? [] : [...await ownNetwork(), ...await ownDirectories()];
    return await showTests([...isUnit ? sanitizerFlags(named) : [], ...named], inside);
  }
  await runAll(sources);
  return report.end();
}

Deno.exit(await main());
