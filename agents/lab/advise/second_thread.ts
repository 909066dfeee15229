/** Performs a part of the advice about a large cluster in a worker thread, in a fork of its own. */
import { withoutPlugins } from "../fork/earlier_balance.ts";
import type { Fork } from "../fork/fork.ts";
import { type Image, type Origin, withoutEvents } from "../fork/image.ts";
import { Rehearsal } from "./drain/rehearsal.ts";
import { drainAlone } from "./drain/verify_removals.ts";
import { type Failure, failZones } from "./resilience/fail_nodes.ts";

/** The work that a second thread can do, one task at a time. */
export class Tasks {
  readonly #fork: Fork;
  #rehearsal: Rehearsal | undefined;

  constructor(fork: Fork) {
    this.#fork = fork;
  }

  /** The first call starts the rehearsal, also without nodes. */
  async drainEach(nodes: readonly string[]) {
    return await drainAlone(this.#rehearsal ??= await Rehearsal.open(this.#fork), nodes);
  }

  failZones(zones: readonly Failure[]) {
    return failZones(this.#fork, zones);
  }

  async close(): Promise<void> {
    await this.#rehearsal?.close();
  }
}

type Name = "drainEach" | "failZones";
type Result<N extends Name> = Awaited<ReturnType<Tasks[N]>>;

/** The first message to the thread; each later one is a `TaskMessage`. */
export interface ForkMessage {
  readonly origin: Origin;
  readonly image: Image;
  readonly pkiDirectory: string;
}

export interface TaskMessage {
  readonly name: Name;
  readonly input: never;
}

export interface SecondThread extends AsyncDisposable {
  /**
   * Tasks run in the order of the calls. Without a thread, they run when a result is needed; the
   * results are the same.
   * @returns a function that waits for the result
   */
  start<N extends Name>(name: N, input: Parameters<Tasks[N]>[0]): () => Promise<Result<N>>;
}

/** From this number of nodes on, a second fork and thread save more than their start takes. */
export const LARGE_NODES = 200;

/** @param fork stays as it is */
export async function openSecondThread(fork: Fork, isLarge: boolean): Promise<SecondThread> {
  const image = withoutEvents(await fork.image());
  const origin = withoutPlugins(fork.origin);
  // A policy has state and a process of its own.
  const isShared = origin === null || origin.policy !== undefined;
  if (!isLarge || isShared || navigator.hardwareConcurrency < 2) {
    return inThisThread(new Tasks(fork.from(image)));
  }
  // The first API server creates the keys, which both threads then read.
  const first = fork.from({ ...image, entries: new Map() });
  await first.open().finally(() => first.close());
  const lean = { ...origin, image: withoutEvents(origin.image) };
  return inWorker({ origin: lean, image, pkiDirectory: fork.pkiDirectory }, fork.signal);
}

function inThisThread(tasks: Tasks): SecondThread {
  let last = (): Promise<unknown> => Promise.resolve();
  return {
    start(name, input) {
      const earlier = last;
      let result: Promise<unknown> | undefined;
      last = () => result ??= earlier().then<unknown>(() => tasks[name](input as never));
      return last as () => Promise<never>;
    },
    [Symbol.asyncDispose]: () => tasks.close(),
  };
}

function inWorker(fork: ForkMessage, signal?: AbortSignal): SecondThread {
  const worker = new Worker(new URL("./task_worker.ts", import.meta.url), { type: "module" });
  const waiting: PromiseWithResolvers<never>[] = [];
  const failed = Promise.withResolvers<never>();
  failed.promise.catch(() => {});
  signal?.addEventListener("abort", () => failed.reject(signal.reason));
  worker.onmessage = ({ data }) => {
    if ("error" in data) failed.reject(data.error);
    else waiting.shift()!.resolve(data.result);
  };
  worker.onerror = (event) => {
    event.preventDefault();
    failed.reject(new Error(`the second thread of the advice has failed: ${event.message}`));
  };
  worker.postMessage(fork);
  return {
    start(name, input) {
      const done = Promise.withResolvers<never>();
      waiting.push(done);
      worker.postMessage({ name, input });
      return () => Promise.race([done.promise, failed.promise]);
    },
    [Symbol.asyncDispose]: () => Promise.resolve(worker.terminate()),
  };
}
