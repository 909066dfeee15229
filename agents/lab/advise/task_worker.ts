/** The worker thread of `second_thread.ts`: receives one task, and sends its result or its error. */
import { withPlugins } from "../fork/earlier_balance.ts";
import { Fork } from "../fork/fork.ts";
import { type TaskMessage, TASKS } from "./second_thread.ts";

const scope = self as unknown as Worker;

scope.onmessage = async ({ data }: MessageEvent<TaskMessage>) => {
  const fork = new Fork(withPlugins(data.origin), data.image, data.pkiDirectory);
  try {
    scope.postMessage({ result: await TASKS[data.name](fork, data.input) });
  } catch (error) {
    scope.postMessage({ error });
  }
};
