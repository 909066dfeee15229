/** `balsa experiment env`: episodes over JSON lines. The scheduler blocks while the agent decides. */
import { type Lines, standardLines } from "../../../machine/standard_lines.ts";
import { loadModel } from "../../simulation/model/load_model.ts";
import { divertConsole } from "../../simulation/policies/divert_console.ts";
import { type Experiment, loadPlainEntry } from "../experiment_file.ts";
import { type ChooseNode, type EpisodeWorkload, runEpisode } from "./episode.ts";
import { runQueueEpisode, type RunStep } from "./queue_episode.ts";
import { type Action, EXPECTED, parseRequest, type Reset } from "./requests.ts";

/** Calls can rank a whole queue. */
const MAX_LINE_CHARACTERS = 2 ** 24;

/** Abandons an episode, for another one or (null) because the input ended. */
class Interrupted extends Error {
  constructor(readonly next: Reset | null) {
    super("the episode was interrupted");
  }
}

/** Errors: rejects with StartupError, TextFileError. */
export async function serveEnvironment(experiment: Experiment): Promise<0> {
  // The standard output has only the responses.
  using _console = divertConsole();
  const workloads = new Map<string, EpisodeWorkload>();
  for (const entry of experiment.workloads) {
    const sampling = await loadPlainEntry(entry);
    const loadedModel = sampling.model && await loadModel(sampling.model);
    workloads.set(entry.name, { ...sampling, loadedModel });
  }
  try {
    serve(workloads, standardLines(MAX_LINE_CHARACTERS));
  } catch (error) {
    if (!(error instanceof Deno.errors.BrokenPipe)) throw error;
  } finally {
    for (const { loadedModel } of workloads.values()) loadedModel?.close();
  }
  return 0;
}

/** Responds to each line with one line, until the input ends. */
export function serve(
  workloads: ReadonlyMap<string, EpisodeWorkload>,
  { receive, send }: Lines,
): void {
  /**
   * Reads lines until `accept` returns a result.
   * Errors: throws Interrupted.
   */
  const until = <T>(accept: (action: Action) => { readonly result: T } | { error: string }): T => {
    for (let line = receive(); line !== null; line = receive()) {
      const request = parseRequest(line, workloads);
      if ("sampling" in request) throw new Interrupted(request);
      const response = "error" in request ? request : accept(request);
      if ("result" in response) return response.result;
      send(JSON.stringify(response));
    }
    throw new Interrupted(null);
  };
  const choose: ChooseNode = (observation, isFeasible) => {
    send(JSON.stringify(observation));
    return until<number>((action) => {
      if (!("node" in action)) return { error: EXPECTED.node };
      if (isFeasible(action.node)) return { result: action.node };
      return { error: `node ${action.node} is not feasible; choose another one` };
    });
  };
  const runStep: RunStep = (observation, respond) => {
    send(JSON.stringify(observation));
    for (;;) {
      const action = until<Action>((result) =>
        "node" in result ? { error: EXPECTED.queue } : { result }
      );
      if (!("calls" in action)) return;
      send(JSON.stringify(respond(action.calls)));
    }
  };
  const play = ({ sampling, seed, queue }: Reset) =>
    queue === null
      ? runEpisode(sampling, seed, choose)
      : runQueueEpisode(sampling, seed, queue, runStep);
  for (let reset: Reset | null = null;;) {
    try {
      if (reset !== null) send(JSON.stringify(play(reset)));
      until(() => ({ error: 'no episode is running; send {"reset":{"seed":42}}' }));
    } catch (error) {
      if (!(error instanceof Interrupted)) throw error;
      if (error.next === null) return;
      reset = error.next;
    }
  }
}
