/** The process of a fork and its descendants. */
import { describeFork } from "./commands.ts";
import { forksDirectory } from "./fork_files.ts";
import { firstFork, readBeginning, type Source } from "./sources.ts";

type HostModule = typeof import("./host.ts");

export interface ServedForks extends ReturnType<typeof describeFork> {
  /** Resolves when the last fork was discarded. */
  readonly emptied: Promise<void>;
  close(): Promise<void>;
}

/** Errors: rejects with StartupError, TextFileError, ApiError. */
export async function serveFork(source: Source, name: string | null): Promise<ServedForks> {
  const [read, opened] = await Promise.allSettled([
    readBeginning(source),
    // The API server is loaded while the original responds.
    import("./host.ts" as string).then((it: HostModule) => it.ForkHost.open(forksDirectory())),
  ]);
  if (opened.status === "rejected") throw opened.reason;
  const host = opened.value;
  try {
    if (read.status === "rejected") throw read.reason;
    const { origin, rest } = read.value;
    const fork = await firstFork(source, origin, host.pkiDirectory);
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
