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

export const SOURCES: string = resolve(import.meta.dirname!, "../..");
/** In a package or a release archive, relative to its sources. */
export const BUNDLE = "dist/command";
/** In the bundle, `import.meta.dirname` means the source, but `filename` the file that is running. */
export const IS_BUNDLED = import.meta.filename!.endsWith(".js");

/** @returns the name, without extension, of an entry point's file in the bundle */
export function bundledName(path: string): string {
  return path.replace(/\.ts$/, "").replaceAll("/", ".");
}

/** PURE. @returns a task that starts the bundle, which contains the locked packages */
export function bundledTask(task: string): string {
  return task.replace(/--lock=\S+ --frozen/, "--no-lock")
    .replace(/\S+\.ts$/, (path) => `${BUNDLE}/${bundledName(path)}.js`);
}

/**
 * The Deno and the sources, or the bundle, of this process.
 * @param args arguments of the task
 */
export function startCommand(
  args: readonly string[],
  task: "balsa" | "store" = "balsa",
): StartCommand {
  const { tasks } = JSON.parse(Deno.readTextFileSync(join(SOURCES, "deno.json")));
  const words = IS_BUNDLED ? bundledTask(tasks[task]) : tasks[task];
  const { command, environment } = parseTask(words, SOURCES, args);
  // Deno would otherwise ask its download site for newer versions at each start.
  return { command, environment: { ...environment, DENO_NO_UPDATE_CHECK: "1" } };
}

/**
 * PURE. Parses a task of deno.json.
 * @param task sets variables, and then runs Deno: `export NAME=VALUE … && DENO run ARGUMENT …`. The
 * arguments have no quotes, and their paths are relative to `sources`.
 */
export function parseTask(task: string, sources: string, args: readonly string[]): StartCommand {
  const words = task.split(" ");
  const start = words.indexOf("run");
  const environment = words.slice(0, start).filter((word) => word.includes("="))
    .map((word) => word.split("=", 2));
  const flags = words.slice(start).map((word) =>
    word.replace(
      /^(--(?:import-map|lock)=|)(\w[\w/.]*\.\w+)$/,
      (_all, flag, path) => `${flag}${join(sources, path)}`,
    )
  );
  return {
    command: [Deno.execPath(), ...flags, ...args],
    environment: Object.fromEntries(environment),
  };
}
