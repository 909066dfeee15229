/** CPU time and memory of a running process. */
import { cpuSeconds } from "../../agents/machine/process_usage.ts";

export {
  cpuSeconds,
  mainThreadSeconds,
  residentBytes,
} from "../../agents/machine/process_usage.ts";

/** Share of one core used over a while, 0..1 and above. */
export async function cpuShare(pid: number, seconds: number): Promise<number> {
  const before = cpuSeconds(pid);
  const started = performance.now();
  await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
  return (cpuSeconds(pid) - before) / ((performance.now() - started) / 1000);
}
