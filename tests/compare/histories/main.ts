/**
 * Plays random histories of workloads on real Kubernetes and on Balsa, and compares the settled
 * state after each step, and the minimum of available pods in between.
 *
 *     deno run -A tests/compare/histories/main.ts [KIND ...] [--count N] [--seed N] [--case NAME,…]
 *     deno run -A tests/compare/histories/main.ts serve
 *
 * `serve` keeps both clusters running and prints the directory for `--servers`. With `--recording
 * FILE` the real Kubernetes plays only histories that the file lacks, or that differ. The exit code
 * is 1 if a history differs each time that it is played. `--restart SECONDS` restarts Balsa at this
 * interval.
 */
import { parseArgs } from "node:util";
import { serve } from "../main.ts";
import { joinClusters, startClusters } from "../servers.ts";
import { playAll } from "./play.ts";
import { describePlay, reportOf } from "./report.ts";
import { KINDS, makeHistories } from "./kinds/all.ts";
import { Recording } from "./recording.ts";

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: {
      count: { type: "string", default: "20" },
      seed: { type: "string", default: "1" },
      case: { type: "string" },
      parallel: { type: "string", default: "40" },
      minutes: { type: "string", default: "1440" },
      repeats: { type: "string", default: "3" },
      restart: { type: "string", default: "0" },
      recording: { type: "string" },
      servers: { type: "string" },
      programs: { type: "string" },
    },
  });
  // The histories play the scheduler and the kubelets themselves.
  const options = { runsPods: false, programs: values.programs };
  if (positionals[0] === "serve") {
    await serve(options);
    return 0;
  }
  const unknown = positionals.filter((name) => !KINDS.includes(name));
  if (unknown.length > 0) {
    console.error(`unknown kind: ${unknown.join(", ")}; known: ${KINDS.join(", ")}`);
    return 2;
  }
  if (values.servers && values.restart !== "0") {
    console.error("--restart can't restart the cluster of another process; omit --servers");
    return 2;
  }
  const clusters = await (values.servers ? joinClusters(values.servers) : startClusters(options));
  const seed = Number(values.seed);
  const count = Number(values.count);
  const kinds = positionals.length > 0 ? positionals : KINDS;
  const histories = makeHistories(kinds, { seed, count, names: values.case?.split(",") });
  const started = performance.now();
  try {
    const outcomes = await playAll(clusters.peers, histories, {
      parallel: Number(values.parallel),
      minutes: Number(values.minutes),
      repeats: Number(values.repeats),
      restartSeconds: Number(values.restart),
      restartBalsa: clusters.restartBalsa,
      recording: new Recording(values.recording),
      onDifference: (name, play) => console.error(`${name}: ${describePlay(play).join("\n")}`),
    });
    const reports = kinds.map((kind) => {
      const own = outcomes.filter(({ name }) => name.startsWith(`${kind}-`));
      return reportOf(kind, own, { seed, count });
    });
    for (const { text } of reports) console.log(text);
    console.log(`${Math.round((performance.now() - started) / 1000)} s`);
    return reports.every(({ isEqual }) => isEqual) ? 0 : 1;
  } finally {
    await clusters.stop();
  }
}

if (import.meta.main) Deno.exit(await main());
