/** The thread of a scheduling policy: loads its module, then handles requests one at a time. */
import { createContext, Script } from "node:vm";
import type { PolicyColumns, PolicyNode, SchedulingPolicy } from "../../../scheduler/mod.ts";
import type { PolicyQuestion, PolicyResponse, PolicyStart } from "./policy_thread.ts";

const scope = self as unknown as Worker;
/** Maximum length of a reason. */
const MAX_CHARACTERS = 200;

/** `Worker.terminate` does not end an endless loop, but the timeout of a script does. */
const CALL = new Script("call()");
const caller = createContext();

let policy: SchedulingPolicy | null = null;
let shared: { readonly signal: Int32Array; readonly bytes: Uint8Array } | null = null;

scope.onmessage = async ({ data }: MessageEvent<PolicyStart | PolicyQuestion>) => {
  if (data.kind === "start") {
    shared = { signal: new Int32Array(data.signal), bytes: new Uint8Array(data.bytes) };
    scope.postMessage(await load(data.url));
  } else respond(data);
};

/** @returns the problem of the module, "" = none */
async function load(url: string): Promise<string> {
  try {
    const module = await import(url);
    policy = module.default;
  } catch (error) {
    return `it can't be loaded: ${(error as Error).message}`;
  }
  const functions = [policy?.filter, policy?.score, policy?.scoreRows];
  return functions.some((it) => typeof it === "function")
    ? ""
    : "it has no default export with a function filter, score or scoreRows";
}

function respond(question: PolicyQuestion): void {
  const { signal, bytes } = shared!;
  caller.call = () => JSON.stringify(responseOf(question));
  let text: string;
  try {
    text = CALL.runInContext(caller, { timeout: question.timeoutMillis });
  } catch {
    // The scheduler has stopped waiting, or is about to.
    return;
  }
  const { written } = new TextEncoder().encodeInto(text, bytes);
  Atomics.store(signal, 1, written);
  Atomics.store(signal, 0, question.number);
  Atomics.notify(signal, 0);
}

function responseOf({ kind, pod, nodes }: PolicyQuestion): PolicyResponse {
  let problem = "";
  const attempt = <T>(run: () => T): T | null => {
    try {
      return run();
    } catch (error) {
      problem ||= error instanceof Error ? error.message : String(error);
      return null;
    }
  };
  const { filter, score, scoreRows } = policy!;
  if (kind === "filter") {
    if (filter === undefined) return { values: null, problem };
    const values = nodes.map((node) => {
      const value = attempt(() => filter(pod, node));
      return typeof value === "string" ? value.slice(0, MAX_CHARACTERS) : value;
    });
    return { values, problem };
  }
  if (scoreRows !== undefined && score === undefined) {
    const scores = new Float64Array(nodes.length);
    const values = attempt(() => {
      scoreRows(pod, columnsOf(nodes), scores, 0, nodes.length);
      return Array.from(scores, numberOf);
    });
    return { values, problem };
  }
  if (score === undefined) return { values: null, problem };
  return { values: nodes.map((node) => attempt(() => numberOf(score(pod, node)))), problem };
}

/** JSON has no NaN and no Infinity. */
function numberOf(score: number): number {
  if (typeof score === "number" && !Number.isNaN(score)) return Math.min(Math.max(score, 0), 100);
  throw new Error(`score must be a number from 0 to 100, not ${score}`);
}

function columnsOf(nodes: readonly PolicyNode[]): PolicyColumns {
  const gpusPerRow = Math.max(0, ...nodes.map(({ freeGpuMilli }) => freeGpuMilli.length));
  const freeGpuMilli = new Int32Array(nodes.length * gpusPerRow);
  for (const [row, node] of nodes.entries()) freeGpuMilli.set(node.freeGpuMilli, row * gpusPerRow);
  const column = (of: (node: PolicyNode) => number) => Float64Array.from(nodes, of);
  return {
    cpuMilli: column(({ cpuMilli }) => cpuMilli),
    memoryBytes: column(({ memoryBytes }) => memoryBytes),
    usedCpuMilli: column(({ cpuMilli, freeCpuMilli }) => cpuMilli - freeCpuMilli),
    usedMemoryBytes: column(({ memoryBytes, freeMemoryBytes }) => memoryBytes - freeMemoryBytes),
    podCount: Int32Array.from(nodes, ({ podCount }) => podCount),
    freeGpuMilli,
    gpusPerRow,
    gpuCount: Int32Array.from(nodes, ({ freeGpuMilli }) => freeGpuMilli.length),
  };
}
