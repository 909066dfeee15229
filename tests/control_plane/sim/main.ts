/** Simulates control planes with faults, seed by seed; exit code 1 if one fails. */
import { type FlagTable, formatFlags, parseFlags } from "../../../store/base/flags/flag_table.ts";
import { boolean, integer } from "../../../store/base/flags/flag_types.ts";
import { DEFAULT_SECONDS, formatFailure, type RunOptions, runSeed } from "./run.ts";

// deno-fmt-ignore
const FLAGS = {
  "seeds": [integer(1), "1", "number of simulated clusters, each with a seed of its own"],
  "seed": [integer(0), "1", "first seed; the same seed always gives the same run"],
  "copier": [boolean, "false", "add a user who copies the objects of other namespaces"],
  "seconds": [integer(0), String(DEFAULT_SECONDS), "simulated time of faults in each run, in seconds"],
  "trace": [boolean, "false", "print what happens, with the simulated milliseconds"],
} as const satisfies FlagTable;

async function main(args: readonly string[]): Promise<number> {
  const parsed = parseFlags({ "Flags": FLAGS }, args);
  if (parsed.kind === "help") {
    console.log(`Simulates control planes under faults; each must converge once they stop.

Usage: deno run -A tests/control_plane/sim/main.ts [flags]

${formatFlags({ "Flags": FLAGS })}`);
    return 0;
  }
  if (parsed.kind !== "values") {
    for (const problem of parsed.problems) console.error(`control_plane/sim: ${problem}`);
    return 1;
  }
  const { seeds, seed: first, seconds, copier, trace } = parsed.values;
  let failures = 0;
  for (let seed = first; seed < first + seeds; seed++) {
    const options: RunOptions = {
      seed,
      seconds,
      ...(copier && { copier: "active" }),
      ...(trace && { say: console.log }),
    };
    const { problems } = await runSeed(options);
    if (problems.length === 0) continue;
    failures++;
    console.error(formatFailure(options, problems));
  }
  console.log(`${seeds - failures} of ${seeds} seeds converged`);
  return failures === 0 ? 0 : 1;
}

Deno.exit(await main(Deno.args));
