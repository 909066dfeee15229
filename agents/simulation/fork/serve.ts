/** The process of a fork and its descendants. */
import { describeFork } from "./commands.ts";

import { forksDirectory } from "./fork_files.ts";
import { ForkHost } from "./host.ts";
import { firstFork, readOrigin, type Source } from "./sources.ts";

export interface ServedForks extends ReturnType<typeof describeFork> {
  /** Resolves when the last fork was discarded. */
  readonly emptied: Promise<void>;
  close(): Promise<void>;
}

/** Errors: rejects with StartupError, TextFileError, ApiError. */
export async function serveFork(source: Source, name: string | null): Promise<ServedForks> {
  const [read, opened] = await Promise.allSettled([
    readOrigin(source),
    ForkHost.open(forksDirectory()),
  ]);
  if (opened.status === "rejected") throw opened.reason;
  const host = opened.value;
  try {
    if (read.status === "rejected") throw read.reason;
    const fork = await firstFork(source, read.value, host.pkiDirectory);
    await fork.open();
    const info = await host.add(fork, name, null);
    const emptied = new Promise<void>((resolve) => host.onEmpty = resolve);
    return { ...describeFork(info, host.link(info.name)), emptied, close: () => host.close() };
  } catch (error) {
    await host.close();
    throw error;
  }
}
