/** PURE. A pod as the API server would create it, for the estimates that run no fork. */
import type { KubeObject } from "../../api/meta.ts";
import { pods } from "../../api/resources.ts";
import type { Pod } from "../../api/types.ts";

/** Adds the defaults that a template lacks, such as requests for limits, and the priority. */
export function createdPod(given: Pod, priorityClasses: readonly KubeObject[]): Pod {
  const pod = structuredClone(given);
  pods.rules.setDefaults?.(pod);
  const { priorityClassName: wanted } = pod.spec;
  const found = priorityClasses.find((it) =>
    wanted ? it.metadata.name === wanted : it.globalDefault
  );
  return { ...pod, spec: { ...pod.spec, priority: pod.spec.priority ?? found?.value ?? 0 } };
}
