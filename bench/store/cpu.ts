/** CPU time of a group of members. */
import { CpuMeter } from "../harness/process_usage.ts";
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

/** Waits until the members use less than a fifth of a core: a snapshot counts for its writes. */
export async function untilIdle(servers: Servers): Promise<void> {
  const millis = 120;
  for (let tries = 0; tries < 100; tries++) {
    const meter = new CpuMeter(servers);
    await pause(millis);
    if (meter.per(1)[1] < millis * 1000 / 5 && !servers.isWritingSnapshot) return;
  }
}
