/** Flags of a node's shutdown. Source: KubeletConfiguration and its validation (v1.36). */
import type { FlagTable, TableValues } from "../../store/base/flags/flag_table.ts";
import { list, single } from "../../store/base/flags/flag_types.ts";
import { type ShutdownPeriod, shutdownPeriods } from "../kubelet/shutdown/plan_shutdown.ts";
import { millis } from "./types.ts";

const period = single<ShutdownPeriod>("PRIORITY=TIME", (given) => {
  const [, priority, time] = /^(-?\d+)=(.+)$/.exec(given) ?? [];
  if (priority === undefined) return { problem: "must be PRIORITY=TIME, such as 1000=20s" };
  const parsed = millis.parse([time]);
  if ("problem" in parsed) return { problem: `${parsed.problem} after the equals sign` };
  return { value: { priority: Number(priority), seconds: parsed.value / 1_000 } };
});

// deno-fmt-ignore
export const SHUTDOWN_FLAGS = {
  "shutdown-grace-period": [millis, "0s", "how long this machine's shutdown waits for pods to terminate; 0s = not at all"],
  "shutdown-grace-period-critical-pods": [millis, "0s", "last part of that time, reserved for critical pods"],
  "shutdown-grace-period-by-pod-priority": [list(period), "", "instead: a time for each minimum pod priority, lowest first, e.g. 0=20s,1000=10s"],
} as const satisfies FlagTable;

type ShutdownFlags = TableValues<typeof SHUTDOWN_FLAGS>;

export function periodsOf(flags: ShutdownFlags): readonly ShutdownPeriod[] {
  return shutdownPeriods({
    totalSeconds: flags.shutdownGracePeriod / 1_000,
    criticalSeconds: flags.shutdownGracePeriodCriticalPods / 1_000,
    byPriority: flags.shutdownGracePeriodByPodPriority,
  });
}

export function shutdownProblems(
  {
    shutdownGracePeriod: total,
    shutdownGracePeriodByPodPriority: byPriority,
    shutdownGracePeriodCriticalPods: critical,
  }: ShutdownFlags,
): readonly string[] {
  const isShort = (time: number) => time > 0 && time < 1_000;
  return [
    ...(isShort(total) || isShort(critical)
      ? ["--shutdown-grace-period and its critical part must be 0s, or at least 1s"]
      : []),
    ...(critical > total
      ? [
        "--shutdown-grace-period-critical-pods is a part of --shutdown-grace-period: " +
        "it can't be longer",
      ]
      : []),
    ...(byPriority.length > 0 && total > 0
      ? [
        "--shutdown-grace-period-by-pod-priority replaces the other flags: leave out --shutdown-grace-period",
      ]
      : []),
  ];
}
