/** The simulated nodes of all benchmarks. */
import { EVENT_NODES } from "../../agents/lab/benchmark/workloads/executor.ts";

/** Flags of `balsa up`. */
export function hollowNodes(count: number): string[] {
  return ["--cri", "none", "--hollow-nodes", `${count}`, "--hollow-event-nodes", `${EVENT_NODES}`];
}
