/**
 * The thread that reads a live cluster while the main thread loads the API server. It receives the
 * flags and responds with the first objects; to a second message, with all objects.
 */
import { ApiError } from "../../api/status.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { beginLive, type LiveOrigin } from "./live_origin.ts";
import { findSource } from "./remote.ts";
import type { SourceFlags } from "./sources.ts";

export type LiveResponse =
  /** null = the kubeconfig is that of a fork. */
  | { readonly kind: "read"; readonly live: LiveOrigin | null }
  | { readonly kind: "problem"; readonly message: string; readonly advice: string }
  | { readonly kind: "bug"; readonly error: unknown };

/** If at most this many objects remain, they are read before the fork opens. */
const FEW_OBJECTS = 1_000;

const scope = self as unknown as Worker;
let finish: (() => Promise<LiveOrigin>) | null = null;

async function begin(flags: SourceFlags): Promise<LiveOrigin | null> {
  const { source } = await findSource(flags);
  if (source.kind !== "cluster") return null;
  const begun = await beginLive(source.options, FEW_OBJECTS);
  finish = begun.finish;
  return begun.first;
}

/** A copy of an error would lose its class. */
function failureOf(error: unknown): LiveResponse {
  if (!(error instanceof StartupError || error instanceof ApiError)) return { kind: "bug", error };
  return { kind: "problem", message: error.message, advice: "advice" in error ? error.advice : "" };
}

scope.onmessage = async ({ data }: MessageEvent<SourceFlags>) => {
  const read = (live: LiveOrigin | null): LiveResponse => ({ kind: "read", live });
  scope.postMessage(await (finish?.() ?? begin(data)).then(read, failureOf));
};
