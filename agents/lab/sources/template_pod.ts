/** PURE. The pod that the template of a controller describes. */
import type { KubeObject } from "../../api/meta.ts";
import type { Pod } from "../../api/types.ts";

/** @returns a pod with the controller's name */
export function templatePodOf({ metadata: { name, namespace }, spec }: KubeObject): Pod {
  const { template } = spec ?? {};
  return {
    kind: "Pod",
    metadata: { ...template?.metadata, name, namespace },
    spec: template?.spec ?? { containers: [] },
  };
}
