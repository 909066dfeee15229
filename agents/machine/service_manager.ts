/**
 * The systemd unit of `Type=notify` that started this process, if there is one.
 * Source: sd_notify(3).
 */
import { messageOf } from "./log.ts";
import { mustRun } from "./program.ts";

const SOCKET = "NOTIFY_SOCKET";

/** @returns how the user stops this process */
export function howToStop(): string {
  if (!Deno.env.has(SOCKET)) return "Ctrl-C";
  const unit = /([^/\n]+)\.service$/m.exec(Deno.readTextFileSync("/proc/self/cgroup"))?.[1];
  return unit === undefined ? "Ctrl-C" : `systemctl stop ${unit}`;
}

/** Completes the start of the unit. A failure is printed. */
export async function notifyReady(): Promise<void> {
  if (!Deno.env.has(SOCKET)) return;
  await mustRun(["systemd-notify", "--ready"]).catch((error) => {
    console.error(`can't report to systemd that the service is ready: ${messageOf(error)}`);
  });
}
