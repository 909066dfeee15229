/**
 * Checks that all threads of some processes sleep. Their files stay open: opening one costs more
 * than reading it, and a run reads them several times per event.
 * Source: proc(5), the state in /proc/PID/task/TID/stat; sched-stats.rst of Linux for `schedstat`.
 */
import { existsSync, readdirSync } from "node:fs";
import { withDescendants } from "../../../machine/process_usage.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import { isSystemError } from "../../../machine/system_error.ts";

interface Thread {
  readonly stat: Deno.FsFile;
  readonly schedstat: Deno.FsFile;
}

/** Index of `num_threads` among the fields of `stat` that follow the name. */
const THREAD_COUNT = 17;
const buffer = new Uint8Array(1024);
const decoder = new TextDecoder();

export class ProcessActivity implements Disposable {
  /** By process. */
  readonly #threads: Map<number, Thread[]>;

  /**
   * @param pids their descendants at this time are included
   * Errors: throws StartupError if the kernel does not report the run time of threads.
   */
  constructor(pids: readonly number[]) {
    if (!existsSync("/proc/self/schedstat")) {
      throw new StartupError("virtual time needs /proc/PID/schedstat, which this system lacks");
    }
    this.#threads = new Map(withDescendants(pids).map((pid) => [pid, openThreads(pid)]));
  }

  /**
   * Two equal results prove that no thread ran between them.
   * @returns null if a thread runs, waits for a CPU or the disk, or has just started or ended
   */
  sleepingState(): string | null {
    for (const [pid, threads] of this.#threads) {
      for (const [at, thread] of threads.entries()) {
        const stat = read(thread.stat);
        const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ", THREAD_COUNT + 1);
        if (Number(fields[THREAD_COUNT]) !== threads.length) {
          threads.forEach(close);
          this.#threads.set(pid, openThreads(pid));
          return null;
        }
        if (fields[0] !== "R" && fields[0] !== "D") continue;
        // The next check starts with the thread that is most likely to run.
        [threads[0], threads[at]] = [thread, threads[0]];
        return null;
      }
    }
    return [...this.#threads.values()].flat().map(({ schedstat }) => read(schedstat)).join("");
  }

  [Symbol.dispose](): void {
    for (const threads of this.#threads.values()) threads.splice(0).forEach(close);
  }
}

/** Omits threads that have ended; empty for a process that has. */
function openThreads(pid: number): Thread[] {
  const ids = unlessEnded(() => readdirSync(`/proc/${pid}/task`)) ?? [];
  return ids.flatMap((id) =>
    unlessEnded(() => {
      using stack = new DisposableStack();
      const open = (name: string) => stack.use(Deno.openSync(`/proc/${pid}/task/${id}/${name}`));
      const thread = { stat: open("stat"), schedstat: open("schedstat") };
      stack.move();
      return thread;
    }) ?? []
  );
}

function close({ stat, schedstat }: Thread): void {
  stat.close();
  schedstat.close();
}

/** Empty for a thread that has ended. */
function read(file: Deno.FsFile): string {
  return unlessEnded(() => {
    file.seekSync(0, Deno.SeekMode.Start);
    return decoder.decode(buffer.subarray(0, file.readSync(buffer) ?? 0));
  }) ?? "";
}

/** Errors: throws all others, such as too many open files: the thread would look idle. */
function unlessEnded<T>(use: () => T): T | null {
  try {
    return use();
  } catch (error) {
    if ((error as { code?: string }).code === "ENOENT" || isSystemError(error, "ESRCH")) {
      return null;
    }
    throw error;
  }
}
