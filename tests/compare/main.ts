/**
 * Sends the same requests to the real Kubernetes and to Balsa, and prints the responses that
 * differ. See README.md for the suites.
 *
 *     deno run -A tests/compare/main.ts [SUITE ...] [--all] [--case TEXT] [--step TEXT] [--seed N]
 *       [--programs DIRECTORY | --servers DIRECTORY] [--recording DIRECTORY] [--strict]
 *     deno run -A tests/compare/main.ts serve [--programs DIRECTORY]
 *
 * `serve` keeps both clusters running and prints the directory for `--servers`, which saves their
 * start; SIGHUP restarts Balsa with its current source. The exit code is 1 if there is a difference
 * that `known.ts` does not explain.
 */
import { parseArgs } from "node:util";
import type { Peers } from "./peer.ts";
import { newTally, play, type Selection, type Tally } from "./play.ts";
import { type ClusterOptions, joinClusters, startClusters } from "./servers.ts";
import { SHORT_SUITES, SUITES, SUITES_OF_1_34 } from "./suites.ts";

const DAY_MINUTES = 24 * 60;
/** Controllers of both clusters write at other moments, so a case can differ by chance. */
export const REPEATS = 2;

/** Keeps both clusters running until a signal ends them. */
export async function serve(options?: ClusterOptions): Promise<void> {
  const clusters = await startClusters(options);
  console.log(clusters.directory);
  Deno.addSignalListener("SIGHUP", () => {
    clusters.restartBalsa().then(() => console.log("Balsa has restarted"), console.error);
  });
  await new Promise<void>((resolve) => {
    for (const signal of ["SIGTERM", "SIGINT"] as const) Deno.addSignalListener(signal, resolve);
  });
  await clusters.stop();
}

/** The differences, the most frequent sort first, and the numbers. */
export function report({ compared, equal, known, faults, unplayed, repeated }: Tally): string {
  const sorted = [...faults.values()].sort((left, right) => right.count - left.count);
  const different = sorted.reduce((sum, { count }) => sum + count, 0);
  const explained = compared - equal - different;
  return [
    ...sorted.map(({ text, count }) =>
      `\n${text}${count > 1 ? `\n  and ${count - 1} more of this sort` : ""}`
    ),
    `\n${compared} answers: ${equal} equal, ${explained} explained, ${different} different`,
    ...[...known].map(([reason, count]) => `  ${count} × ${reason}`),
    ...(repeated.length > 0 ? [`repeated: ${repeated.join(", ")}`] : []),
    ...(unplayed.length > 0 ? [`no time for ${unplayed.join(", ")}`] : []),
  ].join("\n");
}

export interface PlayedPart {
  /** Default: those of a short run, or all with `isAll`; with 1.34, those of CI. */
  readonly suites?: readonly string[];
  readonly selection?: Selection;
  readonly seed?: number;
  readonly isAll?: boolean;
  readonly parallel?: number;
  readonly minutes?: number;
  readonly recording?: string;
  readonly isStrict?: boolean;
  readonly repeats?: number;
  /** Receives a line with the numbers of each suite. */
  readonly log?: (line: string) => void;
}

/** Plays suites one after the other. */
export async function playSuites(peers: Peers, part: PlayedPart): Promise<Tally> {
  const { isAll = false, selection = {}, seed = 1 } = part;
  const usual = isAll ? Object.keys(SUITES) : SHORT_SUITES;
  const { suites = peers.kubernetes.isEarlier ? SUITES_OF_1_34 : usual } = part;
  const { parallel = 3, minutes = DAY_MINUTES, recording, isStrict, repeats } = part;
  const tally = newTally();
  const endMillis = performance.now() + minutes * 60_000;
  for (const suite of suites) {
    const cases = await SUITES[suite](peers, { seed, isAll });
    const flags = `${isAll ? " --all" : ""} --seed ${seed}`;
    const { compared, equal } = tally;
    const options = { suite, flags, selection, parallel, endMillis, recording, isStrict, repeats };
    await play(peers, cases, tally, options);
    part.log?.(`${suite}: ${tally.compared - compared} answers, ${tally.equal - equal} equal`);
  }
  return tally;
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: {
      all: { type: "boolean", default: false },
      case: { type: "string" },
      step: { type: "string" },
      seed: { type: "string", default: "1" },
      servers: { type: "string" },
      programs: { type: "string" },
      recording: { type: "string" },
      strict: { type: "boolean", default: false },
      parallel: { type: "string", default: "3" },
      minutes: { type: "string", default: String(DAY_MINUTES) },
    },
  });
  const { servers, programs } = values;
  if (positionals[0] === "serve") {
    await serve({ programs });
    return 0;
  }
  const unknown = positionals.filter((name) => SUITES[name] === undefined);
  if (unknown.length > 0) {
    console.error(`unknown suite: ${unknown.join(", ")}; known: ${Object.keys(SUITES).join(", ")}`);
    return 2;
  }
  const clusters = await (servers ? joinClusters(servers) : startClusters({ programs }));
  try {
    const tally = await playSuites(clusters.peers, {
      suites: positionals.length > 0 ? positionals : undefined,
      selection: { case: values.case, step: values.step },
      seed: Number(values.seed),
      isAll: values.all,
      parallel: Number(values.parallel),
      minutes: Number(values.minutes),
      recording: values.recording,
      isStrict: values.strict,
      repeats: values.strict ? 0 : REPEATS,
      log: console.log,
    });
    console.log(report(tally));
    return tally.faults.size === 0 ? 0 : 1;
  } finally {
    await clusters.stop();
  }
}

if (import.meta.main) Deno.exit(await main());
