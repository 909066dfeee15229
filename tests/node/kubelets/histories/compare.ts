/** Plays histories on Kubernetes' kubelet and on Balsa's at the same time, and compares them. */
import { RUNTIME_NEEDS } from "../../../system/runtime/start.ts";
import { systemTest } from "../../../system/tools.ts";
import { HistoryNode } from "./node.ts";
import { type Histories, type History, type Measurement, Play } from "./play.ts";
import { sleep } from "./timeline.ts";
import { TimeLimitError } from "../../../time_limit.ts";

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
  /** False if only times differ, or only the reference has failed. */
  readonly isWrong: boolean;
  readonly report: string;
}

async function playOn(node: HistoryNode, history: History, number: number): Promise<Result> {
  await using play = new Play(node, number);
  const failure = await history(play).then(() => null, (error) => String(error.stack ?? error));
  return { failure, times: play.times, timeline: play.format() };
}

/** PURE. */
function verdictOf(upstream: Result, ours: Result): Verdict {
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
    if (excess > 0) problems.push(text);
  }
  const report = ["Kubernetes:", upstream.timeline, "Balsa:", ours.timeline, ...times].join("\n");
  return { problems, report, isWrong: ours.failure !== null };
}

async function playAll(histories: Histories, settings: object): Promise<Map<string, Verdict>> {
  await using upstream = new HistoryNode("Kubernetes");
  await using ours = new HistoryNode("Balsa");
  // Both starts must have ended before either node is removed.
  const starts = await Promise.allSettled([upstream.start(settings), ours.start(settings)]);
  for (const start of starts) if (start.status === "rejected") throw start.reason;
  const verdicts = Object.entries(histories).map(async ([name, history], number) => {
    await sleep(number * STAGGER_SECONDS);
    const verdict = verdictOf(
      ...await Promise.all([playOn(upstream, history, number), playOn(ours, history, number)]),
    );
    if (SELECTION) console.log([`== ${name}`, verdict.report, ...verdict.problems].join("\n"));
    return [name, verdict] as const;
  });
  return new Map(await Promise.all(verdicts));
}

/**
 * A test with one step per history. All histories run at the same time on one node per kubelet. If
 * Balsa's outcomes are right, a failure counts as a missed time limit.
 * @param settings fields of both KubeletConfigurations
 */
export function compareHistories(title: string, all: Histories, settings: object = {}): void {
  const selected = Object.fromEntries(
    Object.entries(all).filter(([name]) => new RegExp(SELECTION ?? "").test(`${title}: ${name}`)),
  );
  if (Object.keys(selected).length === 0) return;
  systemTest(title, ["root", "kubelet", "kubectl-1.36", ...RUNTIME_NEEDS], async (test) => {
    for (const [name, { isWrong, problems, report }] of await playAll(selected, settings)) {
      await test.step(name, () => {
        const text = [...problems, report].join("\n");
        if (problems.length > 0) throw isWrong ? new Error(text) : new TimeLimitError(text);
      });
    }
  });
}
