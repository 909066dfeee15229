/** CPU time of a group of members. */
import { CpuMeter } from "../harness/process_usage.ts";
import { pause } from "./requests.ts";
import type { Servers } from "../harness/store_servers.ts";

/** Waits until the members use less than a fifth of a core: a snapshot counts for its writes. */
export async function untilIdle(servers: Servers): Promise<void> {
  const millis = 120;
  for (let tries = 0; tries < 100; tries++) {
    const meter = new CpuMeter(servers);
    await pause(millis);
    if (meter.per(1)[1] < millis * 1000 / 5 && !servers.isWritingSnapshot) return;
  }
}
