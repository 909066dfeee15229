/** Sends questions to the scheduler's worker, which starts with the first one. */
import type { Questions, WorkerResponse } from "../../scheduling/questions.ts";
import type { Session } from "./session.ts";

/** The worker's code was not loaded. The next question loads it again. */
export class WorkerNotLoaded extends Error {
  override name = "WorkerNotLoaded";
}

let worker: Worker | null = null;
let lastId = 0;
const waiting = new Map<number, PromiseWithResolvers<WorkerResponse>>();

/** A worker's error lacks the server's response, and the browser's text for a lost connection. */
async function loadingError(): Promise<WorkerNotLoaded> {
  const reason = await fetch("scheduler.js").then((response) => response.json()).then(
    ({ message }) => message,
    (error) => error instanceof TypeError ? error.message : "its code can't be loaded",
  );
  return new WorkerNotLoaded(`The worker failed: ${reason}`);
}

function start(): Worker {
  const started = new Worker("scheduler.js");
  started.onmessage = ({ data }: MessageEvent<WorkerResponse>) => {
    waiting.get(data.id)?.resolve(data);
    waiting.delete(data.id);
  };
  started.onerror = async ({ message }) => {
    const error = message ? new Error(`The worker failed: ${message}`) : await loadingError();
    for (const { reject } of waiting.values()) reject(error);
    waiting.clear();
    worker = null;
  };
  return started;
}

/** Errors: rejects with the reason for the failure, which can be a WorkerNotLoaded. */
export async function askScheduler<Name extends keyof Questions>(
  session: Session,
  name: Name,
  parameters: Questions[Name]["parameters"],
): Promise<Questions[Name]["answer"]> {
  worker ??= start();
  const id = ++lastId;
  const answer = Promise.withResolvers<WorkerResponse>();
  waiting.set(id, answer);
  worker.postMessage({ id, token: session.token, name, parameters });
  const found = await answer.promise;
  if ("problem" in found) throw new Error(found.problem);
  return found.value as Questions[Name]["answer"];
}
