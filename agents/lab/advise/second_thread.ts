/** Performs a part of the advice about a large cluster in a worker thread, in a fork of its own. */
import { withoutPlugins } from "../fork/earlier_balance.ts";
import type { Fork } from "../fork/fork.ts";
import { type Image, type Origin, withoutEvents } from "../fork/image.ts";
import { drainEach } from "./drain/verify_removals.ts";
import { failZones } from "./resilience/fail_nodes.ts";

export const TASKS = { drainEach, failZones };

type Name = keyof typeof TASKS;
type Input<N extends Name> = Parameters<typeof TASKS[N]>[1];
type Result<N extends Name> = Awaited<ReturnType<typeof TASKS[N]>>;

export interface TaskMessage {
  readonly name: Name;
  readonly input: never;
  readonly origin: Origin;
  readonly image: Image;
  readonly pkiDirectory: string;
}

export interface StartedTask<T> extends Disposable {
  result(): Promise<T>;
}

/** From this number of nodes on, a second fork and thread save more than their start takes. */
export const LARGE_NODES = 200;

/**
 * Without a thread, the task runs when its result is needed; the result is the same.
 * The thread starts before its input is known.
 * @param fork stays as it is
 */
export async function startTask<N extends Name>(
  fork: Fork,
  { name, input, isLarge }: { name: N; input: Input<N> | Promise<Input<N>>; isLarge: boolean },
): Promise<StartedTask<Result<N>>> {
  const image = withoutEvents(await fork.image());
  const origin = withoutPlugins(fork.origin);
  // A policy has state and a process of its own.
  const isShared = origin === null || origin.policy !== undefined;
  if (!isLarge || isShared || navigator.hardwareConcurrency < 2) {
    const result = async () => TASKS[name](fork.from(image), await input as never);
    return { result: result as () => Promise<Result<N>>, [Symbol.dispose]() {} };
  }
  // The first API server creates the keys, which both threads then read.
  const first = fork.from({ ...image, entries: new Map() });
  await first.open().finally(() => first.close());
  const worker = new Worker(new URL("./task_worker.ts", import.meta.url), { type: "module" });
  const { promise, resolve, reject } = Promise.withResolvers<Result<N>>();
  worker.onmessage = ({ data }) => "error" in data ? reject(data.error) : resolve(data.result);
  worker.onerror = (event) => {
    event.preventDefault();
    reject(new Error(`the second thread of the advice has failed: ${event.message}`));
  };
  promise.catch(() => {}).finally(() => worker.terminate());
  const lean = { ...origin, image: withoutEvents(origin.image) };
  const message = { name, origin: lean, image, pkiDirectory: fork.pkiDirectory };
  Promise.resolve(input).then((input) => worker.postMessage({ ...message, input })).catch(reject);
  return { result: () => promise, [Symbol.dispose]: () => worker.terminate() };
}
