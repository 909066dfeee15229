/**
 * `deno task bench NAME --against COMMIT` runs a bench alternately in the tree of a commit and in
 * this one. The commit's tree gets this tree's benches and test harness, so that only the product
 * differs. A result is written only with `--json`.
 */
import { cpSync, existsSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { BUNDLE_VARIABLE } from "../../tests/system/bundle.ts";
import { ratioTable, rowsAgainst } from "./ratios.ts";
import { type DataItem, readResult, writeResult } from "./result.ts";

/** A mistake of the user, or a failed run; its message is complete. */
export class ComparisonError extends Error {}

export interface Comparison {
  readonly commit: string;
  readonly rounds: number;
  /** Where the rows of this tree are written, with the values of the commit; absent = nowhere. */
  readonly json?: string;
  /** The flags of the bench itself. */
  readonly flags: readonly string[];
}

export const AGAINST_HELP = `To compare this tree with a commit, add to the flags of any bench:
  --against COMMIT  run it alternately in both trees, and print medians and ratios
  --against-runs N  runs in each tree (default 3)
  --json FILE       also write this tree's rows, each with the commit's median as "Against"`;

/** Directories that define the load. */
const SHARED = ["bench", "tests"];
/** Programs that benches start as processes. */
const PROGRAMS = ["agents/main.ts", "store/server.ts"];

/**
 * PURE. Separates the flags of a comparison from those of the bench.
 * @returns null without `--against`
 * Errors: throws a `ComparisonError` for an invalid flag.
 */
export function parseComparison(args: readonly string[]): Comparison | null {
  if (!args.some((arg) => /^--against(=|$)/.test(arg))) return null;
  const given: Record<string, string> = { "against-runs": "3" };
  const flags: string[] = [];
  for (let at = 0; at < args.length; at++) {
    const [, name, value] = /^--(against|against-runs|json)(?:=(.*))?$/.exec(args[at]) ?? [];
    if (name === undefined) flags.push(args[at]);
    else given[name] = value ?? args[++at] ?? "";
  }
  if (given.json === "") throw new ComparisonError("--json needs a file");
  if (!/^[^-]/.test(given.against)) {
    throw new ComparisonError("--against needs a commit, such as HEAD~1");
  }
  if (!/^[1-9]\d*$/.test(given["against-runs"])) {
    throw new ComparisonError(
      `--against-runs needs a whole number from 1, not "${given["against-runs"]}"`,
    );
  }
  const json = "json" in given ? { json: given.json } : {};
  return { commit: given.against, rounds: Number(given["against-runs"]), flags, ...json };
}

/**
 * @param root of this tree
 * @param file of the bench, relative to `bench`
 * @returns the table of ratios
 * Errors: rejects with a `ComparisonError` if the commit can't be unpacked, or a run fails.
 */
export async function compareTrees(
  root: string,
  file: string,
  { commit, rounds, flags, json }: Comparison,
): Promise<string[][]> {
  const directory = await Deno.makeTempDir({ prefix: "balsa-against-" });
  try {
    const earlier = { name: commit, root: join(directory, "tree"), rounds: [] as DataItem[][] };
    const now = { name: "this tree", root, rounds: [] as DataItem[][] };
    await unpack(root, commit, earlier.root);
    for (const tree of [now, earlier]) await prepare(tree, file);
    for (let round = 1; round <= rounds; round++) {
      // The order changes too, so that a machine that speeds up favours neither tree.
      for (const tree of round % 2 === 1 ? [earlier, now] : [now, earlier]) {
        console.log(`\nRound ${round} of ${rounds}: ${tree.name}`);
        tree.rounds.push(await measure(tree, file, flags, directory));
      }
    }
    if (json !== undefined) {
      await writeResult(json, rowsAgainst(commit, earlier.rounds, now.rounds));
    }
    return ratioTable(commit, earlier.rounds, now.rounds);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

interface Tree {
  readonly name: string;
  readonly root: string;
}

/** Errors: rejects with a `ComparisonError` if git does not have the commit. */
export async function unpack(root: string, commit: string, target: string): Promise<void> {
  const git = async (problem: string, ...args: string[]) => {
    let output: Deno.CommandOutput;
    try {
      output = await new Deno.Command("git", { args, cwd: root }).output();
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
      throw new ComparisonError("--against needs git, which is not on PATH");
    }
    if (!output.success) throw new ComparisonError(`${problem}\n${textOf(output.stderr)}`.trim());
    return textOf(output.stdout);
  };
  await git(`--against needs a git clone, and ${root} is not one`, "rev-parse", "--git-dir");
  const unknown = `this clone has no commit "${commit}" (git log lists them, git fetch gets more)`;
  const hash = await git(unknown, "rev-parse", "--verify", "--quiet", `${commit}^{commit}`);
  // A clone, because the bench `up` builds a release archive, which names its commit.
  await git(`failed to clone ${root}`, "clone", "--shared", "--no-checkout", root, target);
  await git(`failed to unpack ${commit}`, "-C", target, "checkout", "--detach", hash);
  for (const name of SHARED) {
    if (existsSync(join(target, name))) await Deno.remove(join(target, name), { recursive: true });
    cpSync(join(root, name), join(target, name), { recursive: true });
  }
  await Deno.symlink(join(root, ".tools"), join(target, ".tools"));
  const renames = ["diff", "--name-status", "-M30%", "-l0", "--diff-filter=R", commit, "HEAD"];
  const lines = (await git(`failed to compare with ${commit}`, ...renames, "--", "*.ts")).split(
    "\n",
  );
  for (const [, earlier, now] of lines.filter(Boolean).map((line) => line.split("\t"))) {
    await forward(join(target, now), join(target, earlier));
  }
}

/** The benches import a module that has moved by its present path. */
async function forward(now: string, earlier: string): Promise<void> {
  if (existsSync(now) || !existsSync(earlier)) return;
  await Deno.mkdir(dirname(now), { recursive: true });
  await Deno.writeTextFile(now, `export * from "./${relative(dirname(now), earlier)}";\n`);
}

/** Checks that the bench loads, and transpiles the programs, which no round should measure. */
async function prepare({ name, root }: Tree, file: string): Promise<void> {
  const { success, stderr } = await benchCommand(root, file, ["--help"], "piped").output();
  if (!success) {
    throw new ComparisonError(
      `the current bench does not load with the code of ${name}; choose a commit that has ` +
        `what it imports:\n${textOf(stderr).replaceAll(`file://${root}/`, "")}`,
    );
  }
  const programs = PROGRAMS.filter((program) => existsSync(join(root, program)));
  if (programs.length === 0) return;
  const args = ["cache", "--quiet", "--no-config", "--import-map=deno.json", ...programs];
  const cached = await new Deno.Command(Deno.execPath(), { args, cwd: root }).output();
  if (!cached.success) {
    throw new ComparisonError(`failed to load the programs of ${name}:\n${textOf(cached.stderr)}`);
  }
}

async function measure(
  { name, root }: Tree,
  file: string,
  flags: readonly string[],
  directory: string,
): Promise<DataItem[]> {
  const json = join(directory, "round.json");
  const { code } = await benchCommand(root, file, [...flags, "--json", json], "inherit").output();
  if (code !== 0) throw new ComparisonError(`the bench failed in ${name} with exit code ${code}`);
  if (!existsSync(json)) throw new ComparisonError("with these flags the bench writes no result");
  const { dataItems } = readResult(json);
  await Deno.remove(json);
  return [...dataItems];
}

function benchCommand(
  root: string,
  file: string,
  flags: readonly string[],
  output: "piped" | "inherit",
): Deno.Command {
  // With a bundle, both trees would start the same code.
  const { [BUNDLE_VARIABLE]: _bundle, ...env } = Deno.env.toObject();
  const config = `--config=${join(root, "deno.json")}`;
  return new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--quiet", config, join(root, "bench", file), ...flags],
    clearEnv: true,
    env,
    stdin: "null",
    stdout: output,
    stderr: output,
  });
}

function textOf(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes).trim();
}
