/** The parts of pods that the scheduler does not read. Its own process does not retain them. */
import type { KubeObject } from "../api/meta.ts";

/** Only fields that are large, or differ among replicas. */
export const UNREAD_IN_CONTAINER: ReadonlySet<string> = new Set([
  ...["args", "command", "env", "envFrom", "volumeMounts", "securityContext"],
  ...["livenessProbe", "readinessProbe", "startupProbe"],
]);

function trimContainers(containers: readonly Record<string, unknown>[] = []): void {
  for (const container of containers) {
    // Deleting a member would make the object slower and larger.
    for (const name in container) if (UNREAD_IN_CONTAINER.has(name)) container[name] = undefined;
  }
}

export function trimPod({ spec }: KubeObject): void {
  trimContainers(spec?.containers);
  trimContainers(spec?.initContainers);
}
