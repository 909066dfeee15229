/**
 * Checks the current change: format, lint and types of the changed files, and the tests that they
 * affect, the nearest first. Prints what it had no time for.
 */
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { type Affected, affectedTests } from "./runner/affected.ts";
import { hasPart } from "./runner/alone.ts";
import { Report } from "./runner/report.ts";
import { EMULATED, isSystemTest, LONGEST, runSystemTests } from "./runner/system_tests.ts";
import { inLanes, LOCKED, type TimedRun } from "./runner/test_run.ts";
import { type Group, groupFiles, runGroup } from "./runner/unit_tests.ts";
import { projectRoot, readSourceTree } from "./source_tree.ts";

const USAGE = `deno task affected [--all] [--list] [COMMIT]: check the changes since a commit

  COMMIT   default: where this branch left main; uncommitted changes always count
  --all    run every affected test, however long it takes
  --list   print the affected test files and their distance in imports, and run nothing`;

/** No further file starts after this time. */
const LAST_START_SECONDS = 75;
/** Small groups end soon after that. */
const GROUP_FILES = 8;

/** Errors: throws with git's message. */
function git(...args: string[]): string[] {
  const { success, stdout, stderr } = new Deno.Command("git", { args }).outputSync();
  const decoder = new TextDecoder();
  if (!success) throw new Error(`git ${args.join(" ")}: ${decoder.decode(stderr).trim()}`);
  return decoder.decode(stdout).split("\n").filter((line) => line !== "");
}

async function checkSources(changed: readonly string[], report: Report): Promise<void> {
  const files = changed.filter((path) => /\.(tsx?|md|json|yaml)$/.test(path) && existsSync(path));
  const code = files.filter((path) => /\.tsx?$/.test(path));
  const permit = "--permit-no-files";
  if (files.length > 0) await report.step("format", ["fmt", "--check", permit, ...files]);
  if (code.length === 0) return;
  await report.step("lint", ["lint", permit, ...code]);
  await report.step("types", ["check", "--quiet", ...LOCKED, ...code]);
}

/** @returns the files that were left out */
async function runAffected(
  affected: readonly Affected[],
  isAll: boolean,
  report: Report,
): Promise<ReadonlySet<string>> {
  const sources = new Map(readSourceTree().map((file) => [file.path, file]));
  const isSystem = (path: string) => isSystemTest(sources.get(path)!);
  const chosen = affected.filter(({ distance, path }) =>
    isAll || distance === 0 || ![EMULATED, ...LONGEST].includes(path)
  );
  const left = new Set(affected.map(({ path }) => path));
  const runs: TimedRun[] = [];
  const run = async (group: Group, part: "alone" | "shared") => {
    if (!isAll && report.seconds > LAST_START_SECONDS) {
      for (const path of group.files) left.add(path);
      return;
    }
    for (const path of group.files) left.delete(path);
    const ended = isSystem(group.files[0])
      ? await runSystemTests(group.files, { part })
      : [await runGroup(group)];
    ended.forEach(report.add);
    runs.push(...ended);
  };
  const single = (path: string) => ({ name: path, files: [path] });
  for (const level of Map.groupBy(chosen, ({ distance }) => distance).values()) {
    const paths = level.map(({ path }) => path);
    const unit = groupFiles(paths.filter((path) => !isSystem(path))).flatMap(({ name, files }) =>
      Array.from({ length: Math.ceil(files.length / GROUP_FILES) }, (_, i) => {
        return { name, files: files.slice(i * GROUP_FILES, (i + 1) * GROUP_FILES) };
      })
    );
    const groups = [...unit, ...paths.filter(isSystem).map(single)];
    await inLanes(
      groups,
      Array.from({ length: availableParallelism() }),
      (group) => run(group, "shared"),
    );
    for (const path of paths.filter((path) => hasPart(sources.get(path)!, "alone"))) {
      await run(single(path), "alone");
    }
  }
  report.summarize(`${affected.length - left.size} of ${affected.length} affected files`, runs);
  return left;
}

async function main(): Promise<number> {
  const flag = { type: "boolean", default: false } as const;
  const options = { all: flag, list: flag, help: flag };
  const { values, positionals } = parseArgs({ args: Deno.args, options, allowPositionals: true });
  if (values.help || positionals.length > 1) {
    console.log(USAGE);
    return values.help ? 0 : 2;
  }
  Deno.chdir(projectRoot());
  const base = positionals[0] ?? git("merge-base", "HEAD", "main")[0];
  const changed = [
    ...git("diff", "--name-only", "--no-renames", base, "--"),
    ...git("ls-files", "--others", "--exclude-standard"),
  ];
  if (changed.length === 0) {
    console.log(`nothing has changed since ${base}; name an earlier commit, such as HEAD~1`);
    return 0;
  }
  const affected = affectedTests(changed, readSourceTree());
  if (values.list) {
    for (const { distance, path } of affected) console.log(`${distance} ${path}`);
    return 0;
  }
  const report = new Report();
  await checkSources(changed, report);
  const left = await runAffected(affected, values.all, report);
  if (left.size > 0) report.say(`no time for ${left.size} affected files; --all runs them too`);
  return report.end();
}

try {
  Deno.exit(await main());
} catch (error) {
  console.error(`${error instanceof Error ? error.message : error}\n\n${USAGE}`);
  Deno.exit(2);
}
