/** `balsa experiment env`: episodes over JSON lines. The scheduler blocks while the agent decides. */
import { StartupError } from "../../../machine/startup_error.ts";
import { describeSkipped } from "../../simulation/describe_skipped.ts";
import type { Sampling } from "../../simulation/resample.ts";
import { type Experiment, loadEntry } from "../experiment_file.ts";
import { type Ask, runEpisode } from "./episode.ts";

export interface Channel {
  /** @returns null at the end of the input */
  readonly receive: () => string | null;
  readonly send: (line: string) => void;
}

interface Reset {
  readonly sampling: Sampling;
  readonly seed: number;
}

/** Abandons an episode, for another one or (null) because the input ended. */
class Interrupted extends Error {
  constructor(readonly next: Reset | null) {
    super("the episode was interrupted");
  }
}

/** Errors: rejects with StartupError, TextFileError. */
export async function serveEnvironment(experiment: Experiment): Promise<0> {
  const workloads = new Map<string, Sampling>();
  for (const entry of experiment.workloads) {
    const { skipped, ...sampling } = await loadEntry(entry);
    for (const line of describeSkipped(skipped)) console.error(line);
    workloads.set(entry.name, sampling);
  }
  try {
    serve(workloads, standardChannel());
  } catch (error) {
    if (!(error instanceof Deno.errors.BrokenPipe)) throw error;
  }
  return 0;
}

/** Responds to each line with one line, until the input ends. */
export function serve(workloads: ReadonlyMap<string, Sampling>, { receive, send }: Channel): void {
  /** @param isFeasible null = no episode is running */
  const nextValid = (isFeasible: ((node: number) => boolean) | null): Reset | number | null => {
    for (let line = receive(); line !== null; line = receive()) {
      const request = parseRequest(line, workloads);
      const error = typeof request === "string"
        ? request
        : typeof request !== "number" || isFeasible?.(request)
        ? null
        : isFeasible === null
        ? 'no episode is running; send {"reset":{"seed":42}}'
        : `node ${request} is not feasible; choose another one`;
      if (error === null) return request as Reset | number;
      send(JSON.stringify({ error }));
    }
    return null;
  };
  const ask: Ask = (observation, isFeasible) => {
    send(JSON.stringify(observation));
    const request = nextValid(isFeasible);
    if (typeof request === "number") return request;
    throw new Interrupted(request);
  };
  for (let reset = nextValid(null) as Reset | null; reset !== null;) {
    try {
      send(JSON.stringify(runEpisode(reset.sampling, reset.seed, ask)));
      reset = nextValid(null) as Reset | null;
    } catch (error) {
      if (!(error instanceof Interrupted)) throw error;
      reset = error.next;
    }
  }
}

/** @returns a reset, the index of a node, or the text of an error */
function parseRequest(
  line: string,
  workloads: ReadonlyMap<string, Sampling>,
): Reset | number | string {
  let request: { node?: unknown; reset?: { seed?: unknown; workload?: unknown } } | null;
  try {
    request = JSON.parse(line);
  } catch {
    return "the line is not JSON";
  }
  if (Number.isInteger(request?.node)) return request!.node as number;
  if (!request?.reset) return 'expected {"node":INDEX} or {"reset":{"seed":42}}';
  const names = [...workloads.keys()];
  const { seed = 42, workload = names[0] } = request.reset;
  const sampling = workloads.get(workload as string);
  if (sampling === undefined) return `workload must be one of ${names.join(", ")}`;
  if (typeof seed === "number" && seed === seed >>> 0) return { sampling, seed };
  return "seed must be a whole number from 0 to 4294967295";
}

const MAX_LINE_CHARACTERS = 65_536;

function standardChannel(): Channel {
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
  const buffer = new Uint8Array(4096);
  let text = "";
  return {
    receive() {
      while (!text.includes("\n")) {
        if (text.length > MAX_LINE_CHARACTERS) {
          throw new StartupError(`a line has more than ${MAX_LINE_CHARACTERS} characters`);
        }
        const count = Deno.stdin.readSync(buffer);
        if (count === null && text === "") return null;
        text += count === null ? "\n" : decoder.decode(buffer.subarray(0, count), { stream: true });
      }
      const line = text.slice(0, text.indexOf("\n"));
      text = text.slice(line.length + 1);
      return line;
    },
    send(line) {
      const bytes = encoder.encode(`${line}\n`);
      for (let at = 0; at < bytes.length;) at += Deno.stdout.writeSync(bytes.subarray(at));
    },
  };
}
