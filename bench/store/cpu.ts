/**
 * CPU time of a group of members by thread. The busiest thread limits a server on a machine with
 * many cores; the sum limits it on one with few.
 * Source: the first field of /proc/PID/task/TID/schedstat, nanoseconds on a CPU.
 */
import { pause } from "./requests.ts";
import type { Figure } from "./tiny_rows.ts";
import type { Servers } from "../harness/store_servers.ts";

/** @returns the figures that `CpuMeter.per` measures */
export function cpuFigures(name: string, each: string): Figure[] {
  return [
    { name: `CPU of the busiest thread: ${name}`, unit: `µs per ${each}` },
    { name: `CPU of all threads: ${name}`, unit: `µs per ${each}` },
  ];
}

/** Measures from its construction on. */
export class CpuMeter {
  readonly #pids: readonly number[];
  readonly #before: ReadonlyMap<string, number>;

  constructor({ members }: Servers) {
    this.#pids = members.map(({ pid }) => pid);
    this.#before = readThreads(this.#pids);
  }

  /** @returns microseconds for each of `count` operations */
  per(count: number): [busiestThread: number, allThreads: number] {
    const micros = [...readThreads(this.#pids)]
      .map(([thread, nanos]) => (nanos - (this.#before.get(thread) ?? 0)) / 1000 / count);
    return [Math.max(...micros), micros.reduce((sum, one) => sum + one)];
  }
}

/** Waits until the members use less than a fifth of a core: a snapshot counts for its writes. */
export async function untilIdle(servers: Servers): Promise<void> {
  const millis = 120;
  for (let tries = 0; tries < 100; tries++) {
    const meter = new CpuMeter(servers);
    await pause(millis);
    if (meter.per(1)[1] < millis * 1000 / 5 && !servers.isWritingSnapshot) return;
  }
}

function readThreads(pids: readonly number[]): Map<string, number> {
  const nanos = new Map<string, number>();
  for (const pid of pids) {
    for (const { name } of Deno.readDirSync(`/proc/${pid}/task`)) {
      try {
        nanos.set(name, parseInt(Deno.readTextFileSync(`/proc/${pid}/task/${name}/schedstat`)));
      } catch (error) {
        // Other threads can exit while they are listed.
        if (name === String(pid)) throw error;
      }
    }
  }
  return nanos;
}
