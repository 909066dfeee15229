/** Runs a program of a scheduler as a child process, with its output in a file. */
import { withDescendants } from "../../machine/process_usage.ts";

export interface ProgramOptions {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly logPath: string;
}

export interface RunningProgram {
  /** null while no process runs. */
  pid(): number | null;
  /** Resolves with the reason if the program ends before `stop`. */
  readonly failed: Promise<string>;
  stop(): Promise<void>;
}

/** Where util-linux is installed, the kernel ends the program if this process is killed. */
const WITH_PARENT =
  'setpriv --pdeathsig KILL true 2>/dev/null && set -- setpriv --pdeathsig KILL "$@"';
/** The shell connects the file, so that a program's log costs the control plane nothing. */
const WITH_LOG = ["-c", `${WITH_PARENT}; exec "$@" >"$0" 2>&1`];
const VERSION_MILLIS = 20_000;
const LAST_LINES = 5;
const MAX_LINE_LENGTH = 300;

export function startProgram({ command, env, logPath }: ProgramOptions): RunningProgram {
  const args = [...WITH_LOG, logPath, ...command];
  const child = new Deno.Command("/bin/sh", { args, env, stdin: "null" }).spawn();
  const failed = Promise.withResolvers<string>();
  let isOver = false;
  void child.status.then(async ({ code, signal }) => {
    if (isOver) return;
    isOver = true;
    const end = signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
    failed.resolve(`${end}; ${await describeLog(logPath)}`);
  });
  return {
    pid: () => isOver ? null : child.pid,
    failed: failed.promise,
    async stop() {
      if (!isOver) kill(child.pid);
      isOver = true;
      await child.status;
    },
  };
}

/** Its state is discarded with the cluster, so the program needs no orderly shutdown. */
function kill(root: number): void {
  for (const pid of Deno.build.os === "linux" ? withDescendants([root]) : [root]) {
    try {
      Deno.kill(pid, "SIGKILL");
    } catch {
      // It has exited.
    }
  }
}

/** @returns the lines that a program prints about its version; "unknown" if it fails */
export async function readVersion([program, ...args]: readonly string[]): Promise<string> {
  // A program that ignores the arguments must not find the user's cluster.
  const env = { KUBECONFIG: "/dev/null" };
  const signal = AbortSignal.timeout(VERSION_MILLIS);
  const result = await new Deno.Command(program, { args, env, signal, stdin: "null" }).output()
    .catch(() => null);
  const text = result?.success ? new TextDecoder().decode(result.stdout).trim() : "";
  return text.replace(/\s*\n\s*/g, "; ").slice(0, MAX_LINE_LENGTH) || "unknown";
}

/** @returns the path of a log with its last lines, for an error message */
export async function describeLog(path: string): Promise<string> {
  const text = await Deno.readTextFile(path).catch(() => "");
  const lines = text.split("\n").filter((line) => line.trim() !== "").slice(-LAST_LINES);
  if (lines.length === 0) return `${path} is empty`;
  return [`${path} ends with:`, ...lines.map((line) => line.slice(0, MAX_LINE_LENGTH))].join(
    "\n  ",
  );
}
