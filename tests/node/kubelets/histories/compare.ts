/** Plays histories on Kubernetes' kubelet and on Balsa's at the same time, and compares them. */
import assert from "node:assert/strict";
import { RUNTIME_NEEDS } from "../../../system/runtime/start.ts";
import { systemTest } from "../../../system/tools.ts";
import { HistoryNode } from "./node.ts";
import { type Histories, type History, type Measurement, Play } from "./play.ts";
import { sleep } from "./timeline.ts";

/** Selects histories by a regular expression, and prints their timelines. */
const SELECTION = Deno.env.get("BALSA_TEST_HISTORIES");
/** Between the starts of two histories, so that their pods don't all start at the same time. */
const STAGGER_SECONDS = 0.7;

interface Result {
  readonly failure: string | null;
  readonly times: ReadonlyMap<string, Measurement>;
  readonly timeline: string;
}

interface Verdict {
  readonly problems: readonly string[];
  /** True if the machine's load can explain the problems: Balsa's outcomes were right. */
  readonly isInDoubt: boolean;
  readonly report: string;
}

async function playOn(node: HistoryNode, history: History, number: number): Promise<Result> {
  await using play = new Play(node, number);
  const failure = await history(play).then(() => null, (error) => String(error.stack ?? error));
  return { failure, times: play.times, timeline: play.format() };
}

/** PURE. @param loadSeconds widens the tolerance of all times */
function verdictOf(upstream: Result, ours: Result, loadSeconds: number): Verdict {
  const problems = [
    ...upstream.failure === null ? [] : [`on Kubernetes' kubelet: ${upstream.failure}`],
    ...ours.failure === null ? [] : [`on Balsa's kubelet: ${ours.failure}`],
  ];
  const times: string[] = [];
  for (const [what, { longer, seconds, shorter }] of ours.times) {
    const reference = upstream.times.get(what)?.seconds ?? NaN;
    const text = `${what}: Kubernetes ${reference.toFixed(1)} s, Balsa ${seconds.toFixed(1)} s`;
    times.push(text);
    const excess = Math.max(reference - shorter - seconds, seconds - reference - longer);
    if (excess > loadSeconds) problems.push(`${text}, with ${loadSeconds.toFixed(1)} s for load`);
  }
  const report = ["Kubernetes:", upstream.timeline, "Balsa:", ours.timeline, ...times].join("\n");
  return { problems, report, isInDoubt: problems.length > 0 && ours.failure === null };
}

/** Each process that waits per processor adds a second to the tolerance. */
async function compare(upstream: HistoryNode, ours: HistoryNode, history: History, number: number) {
  let load = Deno.loadavg()[0];
  const timer = setInterval(() => load = Math.max(load, Deno.loadavg()[0]), 2_000);
  const results = await Promise.all([
    playOn(upstream, history, number),
    playOn(ours, history, number),
  ])
    .finally(() => clearInterval(timer));
  return verdictOf(...results, Math.max(0, load / navigator.hardwareConcurrency - 1));
}

async function playAll(histories: Histories, settings: object): Promise<Map<string, Verdict>> {
  await using upstream = new HistoryNode("Kubernetes");
  await using ours = new HistoryNode("Balsa");
  // Both starts must have ended before either node is removed.
  const starts = await Promise.allSettled([upstream.start(settings), ours.start(settings)]);
  for (const start of starts) if (start.status === "rejected") throw start.reason;
  const verdicts = Object.entries(histories).map(async ([name, history], number) => {
    await sleep(number * STAGGER_SECONDS);
    const verdict = await compare(upstream, ours, history, number);
    if (SELECTION) console.log([`== ${name}`, verdict.report, ...verdict.problems].join("\n"));
    return [name, verdict] as const;
  });
  return new Map(await Promise.all(verdicts));
}

/**
 * A test with one step per history. All histories run at the same time on one node per kubelet. A
 * history is played once more, without those that passed, if only its times differ or only the
 * reference fails. A wrong outcome on Balsa's kubelet always fails the test.
 * @param settings fields of both KubeletConfigurations
 */
export function compareHistories(title: string, all: Histories, settings: object = {}): void {
  const only = (keeps: (name: string) => boolean) =>
    Object.fromEntries(Object.entries(all).filter(([name]) => keeps(name)));
  const selected = only((name) => new RegExp(SELECTION ?? "").test(`${title}: ${name}`));
  if (Object.keys(selected).length === 0) return;
  systemTest(title, ["root", "kubelet", "kubectl-1.36", ...RUNTIME_NEEDS], async (test) => {
    const first = await playAll(selected, settings);
    const doubted = only((name) => first.get(name)?.isInDoubt ?? false);
    for (const name of Object.keys(doubted)) {
      console.log(`playing "${name}" again after:\n${first.get(name)!.problems.join("\n")}`);
    }
    const second = Object.keys(doubted).length > 0 ? await playAll(doubted, settings) : [];
    for (const [name, { problems, report }] of new Map([...first, ...second])) {
      await test.step(
        name,
        () => assert.ok(problems.length === 0, [...problems, report].join("\n")),
      );
    }
  });
}
