/**
 * Stops one container: its `preStop` hook and its own end share the grace period.
 * Source: pkg/kubelet/kuberuntime/kuberuntime_container.go (killContainer, v1.36).
 */
import type { Pod } from "../api/types.ts";
import { orAborted, recordFallback, runHook } from "./hooks.ts";
import { type PerformContext, type PodWork, recordContainer } from "./perform_context.ts";
import type { StopReason } from "./plan_pod.ts";
import { containersOf } from "./pod_state.ts";
import { shouldRestart } from "./restarts.ts";
import type { Container } from "./runtime_port.ts";

interface StopOptions {
  readonly container: Pick<Container, "id" | "name">;
  readonly graceSeconds: number;
  readonly reason: StopReason;
}

/** A container always gets this long to exit gracefully. */
const LEAST_GRACE_SECONDS = 2;
/** As a container ends that was killed. */
const KILLED = 137;

/** Errors: rejects when the runtime fails to stop it. */
export async function stopContainer(
  { container, graceSeconds, reason }: StopOptions,
  { pod, memory }: PodWork,
  context: PerformContext,
): Promise<void> {
  const { events, nowMillis, runtime, signal } = context;
  const startedMillis = nowMillis();
  if (reason === "podEnds") memory.endingSinceMillis ??= startedMillis;
  // An interrupted stop continues with the remaining time.
  if (!memory.stopping.has(container.id)) {
    memory.stopping.add(container.id);
    const message = messageOf(pod, container.name, reason);
    recordContainer(events, pod, container.name, { reason: "Killing", message });
    const spec = containersOf(pod).find(({ name }) => name === container.name)?.spec;
    const hook = spec?.lifecycle?.preStop;
    if (spec !== undefined && hook !== undefined && graceSeconds > 0) {
      const timeout = AbortSignal.timeout(graceSeconds * 1000);
      const podIP = context.podIPs[0] ?? "";
      const onHttpFallback = recordFallback(events, pod);
      const target = { containerId: container.id, container: spec, podIP, runtime, onHttpFallback };
      await runHook(hook, { ...target, signal: AbortSignal.any([signal, timeout]) }).catch(() => {
        if (signal.aborted || timeout.aborted) return;
        const failure = { type: "Warning", reason: "FailedPreStopHook" } as const;
        recordContainer(events, pod, container.name, { ...failure, message: "PreStopHook failed" });
      });
      if (signal.aborted) return;
    }
  }
  const usedSeconds = Math.floor((nowMillis() - startedMillis) / 1000);
  const leftSeconds = Math.max(LEAST_GRACE_SECONDS, graceSeconds - usedSeconds);
  const stopped = runtime.stopContainer(container.id, leftSeconds);
  await orAborted(stopped, signal).catch((error) => {
    if (!signal.aborted) throw error;
  });
  if (signal.aborted) return;
  memory.probes.delete(container.id);
  memory.stopping.delete(container.id);
}

function messageOf(pod: Pod, name: string, reason: StopReason): string {
  if (reason === "postStart") return "FailedPostStartHook";
  if (reason === "newImage") return `Container ${name} definition changed, will be restarted`;
  if (reason === "resize") return `Container ${name} resize requires restart`;
  if (reason !== "liveness" && reason !== "startup") return `Stopping container ${name}`;
  const container = containersOf(pod).find((one) => one.name === name);
  const isBack = container !== undefined && shouldRestart(pod, container, KILLED);
  return `Container ${name} failed ${reason} probe${isBack ? ", will be restarted" : ""}`;
}
