/** Sends questions to the scheduler's worker, which starts with the first one. */
import type { Questions, WorkerResponse } from "../../scheduling/questions.ts";
import type { Session } from "./session.ts";

let worker: Worker | null = null;
let lastId = 0;
const waiting = new Map<number, (answer: WorkerResponse) => void>();

/** A worker's error lacks the server's response. */
function loadingProblem(): Promise<string> {
  return fetch("scheduler.js").then((response) => response.json())
    .then(({ message }) => message, () => "its code can't be loaded");
}

function start(): Worker {
  const started = new Worker("scheduler.js");
  started.onmessage = ({ data }: MessageEvent<WorkerResponse>) => {
    waiting.get(data.id)?.(data);
    waiting.delete(data.id);
  };
  started.onerror = async (event) => {
    const message = event.message ?? await loadingProblem();
    for (const [id, answer] of waiting) answer({ id, problem: `The worker failed: ${message}` });
    waiting.clear();
    worker = null;
  };
  return started;
}

/** Errors: rejects with the reason for the failure. */
export async function askScheduler<Name extends keyof Questions>(
  session: Session,
  name: Name,
  parameters: Questions[Name]["parameters"],
): Promise<Questions[Name]["answer"]> {
  worker ??= start();
  const id = ++lastId;
  const answer = new Promise<WorkerResponse>((resolve) => waiting.set(id, resolve));
  worker.postMessage({ id, token: session.token, name, parameters });
  const found = await answer;
  if ("problem" in found) throw new Error(found.problem);
  return found.value as Questions[Name]["answer"];
}
