/**
 * The command that starts Balsa outside of a checkout. The task `balsa` of deno.json is the source
 * of Deno's flags, permissions and environment: a node component needs all permissions, because
 * Deno opens files below /proc and /sys only with `--allow-all`.
 */
import { join, resolve } from "node:path";

export interface StartCommand {
  /** Program and arguments, with absolute paths. */
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
}

const SOURCES = resolve(import.meta.dirname!, "../../..");

/**
 * The Deno, sources and packages of this process.
 * @param args arguments of the task
 */
export function startCommand(
  args: readonly string[],
  task: "balsa" | "store" = "balsa",
): StartCommand {
  const { tasks } = JSON.parse(Deno.readTextFileSync(join(SOURCES, "deno.json")));
  const { command, environment } = parseTask(tasks[task], SOURCES, args);
  // Deno would otherwise ask its download site for newer versions at each start.
  return { command, environment: { ...environment, DENO_NO_UPDATE_CHECK: "1" } };
}

/**
 * PURE. Parses a task of deno.json.
 * @param task `NAME=VALUE … deno ARGUMENT …`, without quotes; paths are relative to `sources`
 */
export function parseTask(task: string, sources: string, args: readonly string[]): StartCommand {
  const words = task.split(" ");
  const start = words.indexOf("deno");
  const environment = words.slice(0, start).map((word) => word.split("=", 2));
  const flags = words.slice(start + 1).map((word) =>
    word.replace(
      /^(--(?:import-map|lock)=|)([\w/]+\.\w+)$/,
      (_all, flag, path) => `${flag}${join(sources, path)}`,
    )
  );
  return {
    command: [Deno.execPath(), ...flags, ...args],
    environment: Object.fromEntries(environment),
  };
}
