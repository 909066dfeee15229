/**
 * PURE. The OOM score of a container: when memory runs out, the kernel first kills those that
 * exceed their requests the most.
 * Source: pkg/kubelet/qos/policy.go (v1.36).
 */
import { containersTotal } from "../../api/kinds/pod/totals.ts";
import { unitsOf } from "../../api/quantity.ts";
import type { Container, Pod } from "../../api/types.ts";

const LAST = -997;
const FIRST = 1000;
const NODE_CRITICAL_PRIORITY = 2_000_001_000;

export function oomScoreAdj(pod: Pod, container: Container, machineBytes: number): number {
  const { priority = 0, initContainers = [], containers = [] } = pod.spec;
  if (priority >= NODE_CRITICAL_PRIORITY || pod.status?.qosClass === "Guaranteed") return LAST;
  if (pod.status?.qosClass === "BestEffort" || machineBytes === 0) return FIRST;
  const isSidecar = initContainers.some((one) =>
    one.name === container.name && one.restartPolicy === "Always"
  );
  // Sidecars outlive the containers that they serve.
  const least = isSidecar ? Math.min(...containers.map(requestBytes)) : 0;
  // The containers share the part of their pod's request that none of them has requested.
  const rest = unitsOf(pod.spec.resources?.requests?.memory) -
    unitsOf(containersTotal(pod.spec, "requests").memory);
  const ofPod = rest > 0 ? rest / (initContainers.length + containers.length) : 0;
  const share = (Math.max(requestBytes(container), least) + ofPod) / machineBytes;
  return Math.min(FIRST - 1, Math.max(FIRST + LAST, FIRST - Math.floor(1000 * share)));
}

function requestBytes({ resources }: Container): number {
  return unitsOf(resources?.requests?.memory ?? resources?.limits?.memory);
}
