/**
 * PURE. The default profile of earlier releases. NodeResourcesBalancedAllocation of Kubernetes 1.34
 * scores the balance of a node with the pod; later releases score the improvement. In nearly full
 * clusters that decides whether the last pod fits.
 */
import { DEFAULT_PLUGINS, type Plugin, type ProfileConfig } from "../../../scheduler/mod.ts";
import { isAtMost } from "./server_version.ts";

const REPLACED = "NodeResourcesBalancedAllocation";
const LAST_MINOR = 34;
const LAST_WITHOUT_DOMAIN_PREEMPTION = 36;

const earlierBalance: Plugin = {
  name: "EarlierBalancedAllocation",
  prepareScore({ table, spec: { requests: { cpuMilli, memoryBytes } } }) {
    if (cpuMilli === 0 && memoryBytes === 0) return null;
    return {
      local: true,
      normalise: "none",
      score(out, verdicts, { from, to }) {
        const { cpuRequested, cpuAllocatable, memoryRequested, memoryAllocatable } = table;
        for (let row = from; row < to; row++) {
          if (verdicts[row] !== 0) continue;
          const cpu = Math.min(1, (cpuRequested[row] + cpuMilli) / cpuAllocatable[row]);
          const memory = Math.min(1, (memoryRequested[row] + memoryBytes) / memoryAllocatable[row]);
          const hasBoth = cpuAllocatable[row] > 0 && memoryAllocatable[row] > 0;
          out[row] = Math.floor(100 * (1 - (hasBoth ? Math.abs(cpu - memory) / 2 : 0)));
        }
      },
    };
  },
};

/** @param gitVersion of the API server, such as v1.34.3-eks-1; "" = unknown */
export function defaultProfileOf(gitVersion: string): ProfileConfig {
  if (!isAtMost(gitVersion, LAST_WITHOUT_DOMAIN_PREEMPTION)) return {};
  if (!isAtMost(gitVersion, LAST_MINOR)) return { domainPreemption: false };
  const scores = DEFAULT_PLUGINS.filter(({ weight }) => weight > 0)
    .map(({ name, weight }) => ({ name: name === REPLACED ? earlierBalance.name : name, weight }));
  return { scores, plugins: [earlierBalance] };
}
