/**
 * Defaults of a pod's own `resources`, which follow from its containers and their limits.
 * Source: DefaultPodLevelResources of pkg/api/pod/util.go (v1.37).
 */
import { compareQuantities } from "../../quantity.ts";
import type { PodSpec } from "../../schema/generated/core_v1.ts";
import { isHugePages } from "../core/resource_names.ts";
import { hasPodLevelAmounts } from "./qos.ts";
import { containersTotal } from "./totals.ts";

function isPodLevel(name: string): boolean {
  return name === "cpu" || name === "memory" || isHugePages(name);
}

/** Runs after admission, on creation and resize, so that it sees the defaults of LimitRanges. */
export function setPodLevelDefaults(spec: PodSpec): void {
  if (!hasPodLevelAmounts(spec)) return;
  const limits = { ...spec.resources?.limits };
  const requests = { ...spec.resources?.requests };
  const limitsOfContainers = containersTotal(spec, "limits");
  for (const [name, amount] of Object.entries(limitsOfContainers)) {
    if (isHugePages(name) && !(name in requests)) limits[name] ??= amount;
  }
  for (const [name, amount] of Object.entries(containersTotal(spec, "requests"))) {
    if (name === "cpu" || name === "memory") requests[name] ??= amount;
  }
  for (const [name, amount] of Object.entries(limits)) {
    if (isPodLevel(name)) requests[name] ??= amount;
  }
  const containers = [...spec.containers ?? [], ...spec.initContainers ?? []];
  for (const [name, request] of Object.entries(requests)) {
    const total = limitsOfContainers[name];
    if (!isPodLevel(name) || total === undefined) continue;
    if (containers.some(({ resources }) => resources?.limits?.[name] === undefined)) continue;
    limits[name] ??= compareQuantities(request, total) > 0 ? request : total;
  }
  spec.resources = {
    ...spec.resources,
    ...(Object.keys(limits).length === 0 ? {} : { limits }),
    ...(Object.keys(requests).length === 0 ? {} : { requests }),
  };
}
