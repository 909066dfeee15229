/** `deno task bench` without a name: measures all published rows, one bench after the other. */
import { join } from "node:path";
import { boolean, file } from "../../store/base/flags/flag_types.ts";
import { readFlags } from "../harness/flags.ts";
import { git, printTable } from "../harness/result.ts";
import { readResults, RESULTS, writeFiles } from "../readme.ts";
import { headlinesOf, lossesOf } from "./comparisons.ts";
import { PUBLISHED, type Published } from "./published.ts";
import { comparisonTable } from "./sections.ts";

const options = readFlags("", {
  "write": [boolean, "false", "replace bench/results, and the figures of the READMEs"],
  "openb": [file, "", "the data of the bench simulation; without it, that is omitted"],
  "kth": [file, "", "the log of the bench reproductions; without it, that is omitted"],
  "quick": [boolean, "false", "use the smallest sizes, which show that the benches work"],
});

function argumentsOf({ data, flags, id, quick }: Published): string[] {
  const words = `${flags} ${options.quick ? quick : ""}`.split(" ").filter(Boolean);
  return [id, ...words, ...data === undefined ? [] : [data[1], options[data[0]]!]];
}

/** @returns why the results must not be published, null if they can be */
async function findObstacle(): Promise<string | null> {
  if (options.quick) return "--quick measures nothing that can be published";
  if (options.openb === null || options.kth === null) return "--write needs --openb and --kth";
  const generated = ["bench/results", "bench/ratios.svg", "*.md"].map((path) =>
    `:(top,exclude)${path}`
  );
  const changes = await git("status", "--porcelain", "--", ":/", ...generated);
  if (changes === null) return "--write needs a git clone, because results name their commit";
  return changes === "" ? null : `results name their commit; commit these changes:\n${changes}`;
}

/** A failure does not stop the other benches. @returns the commands that have failed */
async function measure(benches: readonly Published[], directory: string): Promise<string[]> {
  const failed: string[] = [];
  for (const bench of benches) {
    const args = [...argumentsOf(bench), "--json", join(directory, `${bench.id}.json`)];
    const [command, started] = [`deno task bench ${args.join(" ")}`, performance.now()];
    console.log(`\n${command}`);
    const { success } = await new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", "--quiet", join(import.meta.dirname!, "../main.ts"), ...args],
      stdin: "null",
    }).spawn().status;
    console.log(`${bench.id} took ${Math.round((performance.now() - started) / 1000)} s`);
    if (!success) failed.push(command);
  }
  return failed;
}

/** @returns the exit code */
async function main(): Promise<number> {
  const obstacle = options.write ? await findObstacle() : null;
  if (obstacle !== null) {
    console.error(`bench: ${obstacle}`);
    return 1;
  }
  const benches = PUBLISHED.filter(({ data }) => data === undefined || options[data[0]] !== null);
  const minutes = benches.reduce((sum, bench) => sum + bench.minutes, 0);
  console.log(options.quick ? "A quick run, no result." : `This takes about ${minutes} minutes.`);
  await using stack = new AsyncDisposableStack();
  const remove = (path: string) => Deno.remove(path, { recursive: true });
  const directory = options.write ? RESULTS : stack.adopt(await Deno.makeTempDir(), remove);
  const failed = await measure(benches, directory);
  if (failed.length > 0) {
    const remedy = options.write ? "; repeat them, then run deno run -A bench/readme.ts" : "";
    console.error(`\nbench: these have failed${remedy}:\n${failed.join("\n")}`);
    return 1;
  }
  const results = readResults(directory);
  console.log("\nA ratio above 1 is in Balsa's favour.");
  printTable(comparisonTable(headlinesOf(results)));
  console.log("\nBalsa loses:");
  printTable(comparisonTable(lossesOf(results)));
  if (options.write) await writeFiles();
  return 0;
}

Deno.exit(await main());
