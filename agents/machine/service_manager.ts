/**
 * The systemd unit of `Type=notify` that started this process, if there is one.
 * Source: sd_notify(3).
 */
import { logOnce, messageOf } from "./log.ts";
import { runProgram } from "./program.ts";

const VARIABLE = "NOTIFY_SOCKET";

let socket: string | undefined;

/** Hides the socket from children: `busctl monitor` would report that the unit is ready. */
export function takeNotifySocket(): void {
  socket ??= Deno.env.get(VARIABLE);
  Deno.env.delete(VARIABLE);
}

/** @returns the unit's name without `.service`; null = none */
export function serviceUnit(): string | null {
  if (socket === undefined) return null;
  return /([^/\n]+)\.service$/m.exec(Deno.readTextFileSync("/proc/self/cgroup"))?.[1] ?? null;
}

/** @returns how the user stops this process */
export function howToStop(): string {
  const unit = serviceUnit();
  return unit === null ? "Ctrl-C" : `systemctl stop ${unit}`;
}

/** Completes the start of the unit. A failure is printed. */
export async function notifyReady(): Promise<void> {
  if (socket === undefined) return;
  const problem = await runProgram(["systemd-notify", "--ready"], "", { [VARIABLE]: socket })
    .then(({ stderr, success }) => success ? null : stderr, messageOf);
  if (problem !== null) console.error(`can't report to systemd that this is ready: ${problem}`);
}

/**
 * Makes systemd restart this unit if its thread is blocked for that long.
 * @returns ends the reports
 */
export function reportToWatchdog(limitMillis: number): () => void {
  const path = Deno.env.get(VARIABLE)?.replace(/^@/, "\0");
  if (path === undefined) return () => {};
  const transport = "unixpacket";
  const sender = Deno.listenDatagram({ transport, path: `\0balsa-${crypto.randomUUID()}` });
  const message = new TextEncoder().encode(`WATCHDOG_USEC=${limitMillis * 1000}\nWATCHDOG=1`);
  const warn = logOnce((reason) => console.error(`can't report to systemd's watchdog: ${reason}`));
  const report = () =>
    void sender.send(message, { transport, path }).catch((error) => warn(messageOf(error)));
  report();
  const timer = setInterval(report, limitMillis / 8);
  return () => {
    clearInterval(timer);
    sender.close();
  };
}

/** @returns the value of a line such as `ExecStart=` */
export function formatCommand(words: readonly string[]): string {
  return words.map((word) => quote(word).replaceAll("$", "$$$$")).join(" ");
}

/** Source: systemd.syntax(7) and systemd.unit(5), specifiers. */
export function quote(word: string): string {
  const escaped = word.replaceAll("%", "%%");
  return /^[\w./:=%@+-]+$/.test(escaped) ? escaped : `"${escaped.replace(/["\\]/g, "\\$&")}"`;
}
