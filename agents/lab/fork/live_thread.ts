/** Reads a live cluster in `live_worker.ts`, on another core. */
import { StartupError } from "../../machine/startup_error.ts";
import type { LiveOrigin } from "./live_origin.ts";
import type { LiveResponse } from "./live_worker.ts";
import { type Beginning, type SourceFlags, withDefaultProfile } from "./sources.ts";

/**
 * The thread ends when the origin is complete, or can't be read.
 * @returns null if the kubeconfig is that of a fork
 * Errors: rejects with StartupError.
 */
export async function readInThread(flags: SourceFlags): Promise<Beginning | null> {
  const worker = new Worker(new URL("./live_worker.ts", import.meta.url), { type: "module" });
  const next = async (signal?: AbortSignal) => {
    let live: LiveOrigin | null = null;
    try {
      return live = await exchange(worker, flags, signal);
    } finally {
      if (live?.missing === undefined) worker.terminate();
    }
  };
  const first = await next();
  if (first === null) return null;
  if (first.missing === undefined) return { origin: await withDefaultProfile(first) };
  const read = async (signal: AbortSignal) => await withDefaultProfile((await next(signal))!);
  return { origin: first.origin, rest: { ...first.missing, read } };
}

function exchange(
  worker: Worker,
  flags: SourceFlags,
  signal?: AbortSignal,
): Promise<LiveOrigin | null> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    signal?.addEventListener("abort", () => reject(signal.reason));
    worker.onerror = (event) => {
      event.preventDefault();
      reject(new Error(event.message));
    };
    worker.onmessage = ({ data }: MessageEvent<LiveResponse>) => {
      if (data.kind === "read") resolve(data.live);
      else reject(data.kind === "bug" ? data.error : new StartupError(data.message, data.advice));
    };
    worker.postMessage(flags);
  });
}
