/** The simulated nodes of all benchmarks. */

/** Fixed, so that the results of all commits include the same Events. */
export const EVENT_NODES = 10;

/** Flags of `balsa up`. */
export function hollowNodes(count: number): string[] {
  return ["--cri", "none", "--hollow-nodes", `${count}`, "--hollow-event-nodes", `${EVENT_NODES}`];
}
