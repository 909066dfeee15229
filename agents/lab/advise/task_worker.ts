/**
 * The worker thread of `second_thread.ts`: receives a fork and then tasks, and sends their results.
 * After an error it performs no more tasks.
 */
import { withPlugins } from "../fork/earlier_balance.ts";
import { Fork } from "../fork/fork.ts";
import { type ForkMessage, type TaskMessage, Tasks } from "./second_thread.ts";

const scope = self as unknown as Worker;

scope.onmessage = ({ data: { origin, image, pkiDirectory } }: MessageEvent<ForkMessage>) => {
  const tasks = new Tasks(new Fork(withPlugins(origin), image, pkiDirectory));
  let turn = Promise.resolve();
  scope.onmessage = ({ data: { name, input } }: MessageEvent<TaskMessage>) => {
    turn = turn.then(async () => scope.postMessage({ result: await tasks[name](input) }));
    turn.catch((error) => scope.postMessage({ error }));
  };
};
