/** Rotates the logs of all running containers. */
import { join } from "node:path";
import type { CompleteConfig } from "../config.ts";
import { rotateLog } from "./rotate.ts";
import { containerLogPath, podLogDirectory } from "../container_config/runtime_config.ts";
import type { PodContainer } from "../serve/server.ts";
import { settleAll } from "../try_each.ts";

/** Errors: rejects if a log can't be rotated, after the others have been. */
export async function rotateRunningLogs(
  containers: readonly PodContainer[],
  { clock, limits, logRoot, runtime }: CompleteConfig,
): Promise<void> {
  const running = containers.filter(({ container }) => container.state === "running");
  const rotations = running.map(({ container, pod }) =>
    rotateLog(
      join(logRoot, podLogDirectory(pod), containerLogPath(container.name, container.attempt)),
      {
        containerId: container.id,
        limits: limits.logs,
        nowMillis: clock.nowMillis(),
        runtime,
      },
    )
  );
  await settleAll(rotations);
}
