/** The process of a fork and its descendants. */
import { forksDirectory } from "./fork_files.ts";
import { readInThread } from "./live_thread.ts";
import {
  type Beginning,
  fileSourceOf,
  firstFork,
  readOrigin,
  type SourceFlags,
} from "./sources.ts";

type DescribeModule = typeof import("./describe_fork.ts");

export interface ServedForks extends ReturnType<DescribeModule["describeFork"]> {
  /** Resolves when the last fork was discarded. */
  readonly emptied: Promise<void>;
  close(): Promise<void>;
}

/**
 * @returns null if the kubeconfig is that of a fork
 * Errors: rejects with StartupError, TextFileError, ApiError.
 */
export async function serveFork(
  flags: SourceFlags,
  name: string | null,
): Promise<ServedForks | null> {
  const files = fileSourceOf(flags);
  const reading: Promise<Beginning | null> = files === null
    ? readInThread(flags)
    : readOrigin(files).then((origin) => ({ origin }));
  const { describeFork } = await import("./describe_fork.ts");
  const [read, opened] = await Promise.allSettled([
    reading,
    import("./host.ts").then((it) => it.ForkHost.open(forksDirectory())),
  ]);
  if (opened.status === "rejected") throw opened.reason;
  const host = opened.value;
  try {
    if (read.status === "rejected") throw read.reason;
    if (read.value === null) return await host.close().then(() => null);
    const { origin, rest } = read.value;
    const fork = await firstFork(files ?? { kind: "cluster" }, origin, host.pkiDirectory);
    if (rest === undefined) await fork.open();
    else fork.complete(rest);
    const info = await host.add(fork, name, null);
    // The API server of a large cluster starts while kubectl does; requests report its failure.
    fork.open().catch(() => {});
    const emptied = new Promise<void>((resolve) => host.onEmpty = resolve);
    const described = describeFork(
      { ...info, pods: rest?.podCount ?? info.pods },
      host.link(info.name),
    );
    return { ...described, emptied, close: () => host.close() };
  } catch (error) {
    await host.close();
    throw error;
  }
}
