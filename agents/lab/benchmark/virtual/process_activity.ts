/**
 * Checks that all threads of some processes sleep.
 * Source: proc(5), the state in /proc/PID/task/TID/stat; sched-stats.rst of Linux for `schedstat`.
 */
import { readdirSync, readFileSync } from "node:fs";
import { withDescendants } from "../../../machine/process_usage.ts";
import { StartupError } from "../../../machine/startup_error.ts";

export class ProcessActivity {
  readonly #pids: readonly number[];

  /**
   * @param pids their descendants at this time are included
   * Errors: throws StartupError if the kernel does not report the run time of threads.
   */
  constructor(pids: readonly number[]) {
    if (read("/proc/self/schedstat") === "") {
      throw new StartupError("virtual time needs /proc/PID/schedstat, which this system lacks");
    }
    this.#pids = withDescendants(pids);
  }

  /**
   * Two equal results prove that no thread ran between them.
   * @returns null if a thread runs, waits for a CPU, or waits for the disk
   */
  sleepingState(): string | null {
    const threads = this.#pids.flatMap(threadsOf);
    for (const thread of threads) {
      const stat = read(`${thread}/stat`);
      if (/[RD]/.test(stat.charAt(stat.lastIndexOf(")") + 2))) return null;
    }
    return threads.map((thread) => read(`${thread}/schedstat`)).join("");
  }
}

/** Empty for a process that has ended. */
function threadsOf(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`);
  } catch {
    return [];
  }
}

function read(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}
