/**
 * Runs a scheduling policy in a thread of its own, with a timeout: a policy that never returns does
 * not block scheduling.
 */
import type { PolicyNode, PolicyPod } from "../../../scheduler/mod.ts";

export interface PolicyStart {
  readonly kind: "start";
  readonly url: string;
  /** Number of the last completed query, then the length of its result in bytes. */
  readonly signal: SharedArrayBuffer;
  readonly bytes: SharedArrayBuffer;
}

export interface PolicyQuestion {
  readonly kind: "filter" | "score";
  /** From 1 up. */
  readonly number: number;
  /** The thread abandons the query after this time. */
  readonly timeoutMillis: number;
  readonly pod: PolicyPod;
  readonly nodes: readonly PolicyNode[];
}

export interface PolicyResponse {
  /** By node; null = no result, for a node or for all. */
  readonly values: readonly unknown[] | null;
  /** The error that it threw, "" = none. */
  readonly problem: string;
}

/** Sufficient for the result for the maximum number of nodes in a query. */
const RESPONSE_BYTES = 2 ** 20;
const LOAD_MILLIS = 10_000;

export class PolicyThread {
  readonly #worker: Worker;
  readonly #signal = new Int32Array(new SharedArrayBuffer(8));
  readonly #bytes = new Uint8Array(new SharedArrayBuffer(RESPONSE_BYTES));
  #number = 0;

  private constructor() {
    this.#worker = new Worker(new URL("./policy_worker.ts", import.meta.url), { type: "module" });
  }

  /** Errors: rejects with the reason why a module is not a policy. */
  static async start(url: string): Promise<PolicyThread> {
    const thread = new PolicyThread();
    try {
      const problem = await thread.#load(url);
      if (problem === "") return thread;
      throw new Error(problem);
    } catch (error) {
      thread.stop();
      throw error;
    }
  }

  #load(url: string): Promise<string> {
    return new Promise((resolve) => {
      const late = `it was not loaded within ${LOAD_MILLIS / 1000} s`;
      const timer = setTimeout(() => resolve(late), LOAD_MILLIS);
      const end = (problem: string) => {
        clearTimeout(timer);
        resolve(problem);
      };
      this.#worker.onmessage = ({ data }) => end(data);
      this.#worker.onerror = (event) => {
        event.preventDefault();
        end(event.message);
      };
      const { buffer: signal } = this.#signal;
      const { buffer: bytes } = this.#bytes;
      this.#worker.postMessage({ kind: "start", url, signal, bytes });
    });
  }

  /**
   * Blocks the caller's thread until the result is available.
   * @returns null = timeout
   */
  ask(
    question: Omit<PolicyQuestion, "number" | "timeoutMillis">,
    deadlineMillis: number,
  ): PolicyResponse | null {
    const before = this.#number++;
    const timeoutMillis = Math.max(1, Math.ceil(deadlineMillis));
    this.#worker.postMessage({ ...question, number: this.#number, timeoutMillis });
    if (Atomics.wait(this.#signal, 0, before, deadlineMillis) === "timed-out") return null;
    const length = Atomics.load(this.#signal, 1);
    return JSON.parse(new TextDecoder().decode(this.#bytes.slice(0, length)));
  }

  stop(): void {
    this.#worker.terminate();
  }
}
