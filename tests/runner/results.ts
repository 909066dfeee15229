/** The results of the release's checks and of the background tests in this checkout. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { projectRoot } from "../source_tree.ts";

export interface Result {
  readonly name: string;
  /** With `-modified` if the checkout had other changes. */
  readonly commit: string;
  readonly deno: string;
  readonly hasPassed: boolean;
  /** In ISO 8601. */
  readonly time: string;
}

const PATH = join(projectRoot(), "release/results.jsonl");

/** @returns them in the order in which they occurred */
export function readResults(): Result[] {
  // A crash of the machine can leave a part of a line.
  const lines = existsSync(PATH) ? Deno.readTextFileSync(PATH).match(/^\{.*\}$/gm) : null;
  return (lines ?? []).map((line) => JSON.parse(line));
}

export function recordResults(names: readonly string[], commit: string, hasPassed: boolean): void {
  const common = { commit, deno: Deno.version.deno, hasPassed, time: new Date().toISOString() };
  const lines = names.map((name) => `\n${JSON.stringify({ name, ...common } satisfies Result)}`);
  Deno.mkdirSync(dirname(PATH), { recursive: true });
  Deno.writeTextFileSync(PATH, lines.join(""), { append: true });
}
