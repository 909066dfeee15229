/** Runs histories of the scheduler, seed by seed; exit code 1 if one fails. */
import { type FlagTable, formatFlags, parseFlags } from "../../store/base/flags/flag_table.ts";
import { boolean, integer } from "../../store/base/flags/flag_types.ts";
import { runProgress } from "./progress/run.ts";
import { formatFailure, runHistory } from "./run.ts";

const FLAGS = {
  "seeds": [integer(1), "1", "number of histories"],
  "seed": [integer(0), "1", "first seed; the same seed always gives the same history"],
  "progress": [boolean, "false", "run the pure scheduler, with attempts that take time"],
  "full-nodes": [integer(0), "0", "with --progress: further nodes that are full"],
  "trace": [boolean, "false", "print each change of a pod, with the simulated milliseconds"],
} as const satisfies FlagTable;

async function main(args: readonly string[]): Promise<number> {
  const parsed = parseFlags({ "Flags": FLAGS }, args);
  if (parsed.kind === "help") {
    console.log("Usage: deno run -A tests/scheduling/main.ts [flags]\n");
    console.log(formatFlags({ "Flags": FLAGS }));
    return 0;
  }
  if (parsed.kind !== "values") {
    for (const problem of parsed.problems) console.error(`scheduling: ${problem}`);
    return 1;
  }
  const { seeds, seed: first, progress, fullNodes, trace } = parsed.values;
  if (fullNodes > 0 && !progress) {
    console.error("scheduling: --full-nodes requires --progress");
    return 1;
  }
  const flags = progress ? ["--progress", `--full-nodes ${fullNodes}`] : [];
  const say = trace ? console.log : undefined;
  const totals: Record<string, number> = {};
  let passed = 0;
  for (let seed = first; seed < first + seeds; seed++) {
    const { problems, counts } = progress
      ? runProgress(seed, fullNodes, say)
      : await runHistory(seed, say);
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
    if (problems.length === 0) passed++;
    else console.error(formatFailure(seed, problems, flags));
  }
  console.log(`${passed} of ${seeds} seeds passed: ${JSON.stringify(totals)}`);
  return passed === seeds ? 0 : 1;
}

Deno.exit(await main(Deno.args));
