/** PURE. A part of a workload that was read as a whole. */
import { StartupError } from "../../../machine/startup_error.ts";
import { SeededRandom } from "../../random.ts";
import { everyNode, type Workload } from "../../workload.ts";
import { linkedGroups } from "../../workloads/dependencies.ts";

/**
 * Keeps a random share of the nodes and of the whole jobs, and at least one of each. Jobs that depend
 * on each other count as one.
 * @param part 0..1
 * Errors: throws StartupError for the recording of a cluster, whose pods refer to their nodes.
 */
export function sample(workload: Workload, part: number): Workload {
  if (workload.isRecorded) {
    throw new StartupError("--sample can't divide the recording of a cluster; omit it");
  }
  const random = new SeededRandom(1);
  const draw = <T>(all: readonly T[]) =>
    random.shuffled(all).slice(0, Math.max(1, Math.round(part * all.length)));
  const names = new Set(draw([...new Set(everyNode(workload).map(({ name }) => name))]));
  const pods = new Set(draw(linkedGroups(workload.pods)).flat());
  const { nodes, nodeChanges } = workload;
  return {
    ...workload,
    nodes: nodes.filter(({ name }) => names.has(name)),
    ...nodeChanges && { nodeChanges: nodeChanges.filter(({ name }) => names.has(name)) },
    pods: workload.pods.filter((pod) => pods.has(pod)),
  };
}
