/** Keeps the output of every failed run on this machine, so that rare failures can be ranked. */
import { homedir } from "node:os";
import { join } from "node:path";

const DIRECTORY = join(
  Deno.env.get("XDG_CACHE_HOME") || join(homedir(), ".cache"),
  "balsa-tests/failures",
);
const INDEX = "index.jsonl";

interface Failure {
  readonly time: string;
  readonly test: string;
  /** The file with the output. */
  readonly output: string;
}

/** PURE. @returns the names in the last section of the output of `deno test` */
export function failedTests(text: string): readonly string[] {
  const section = text.split(/^ FAILURES $/m)[1] ?? "";
  return Array.from(section.matchAll(/^(.+) => \S+:\d+:\d+$/gm), ([, name]) => name);
}

/**
 * @param name of the file, directory or step that failed
 * @returns the path of the saved output
 */
export function recordFailure(name: string, text: string, directory = DIRECTORY): string {
  Deno.mkdirSync(directory, { recursive: true });
  const time = new Date().toISOString();
  const output = join(directory, `${time}-${name}.txt`.replace(/[^\w.-]+/g, "-"));
  Deno.writeTextFileSync(output, text);
  const tests = failedTests(text).map((test) => `${name}: ${test}`);
  const lines = (tests.length > 0 ? tests : [name])
    .map((test) => `${JSON.stringify({ time, test, output } satisfies Failure)}\n`);
  Deno.writeTextFileSync(join(directory, INDEX), lines.join(""), { append: true });
  return output;
}

/** @returns two lines for each test that has failed, the most frequent first */
export function formatFailures(directory = DIRECTORY): readonly string[] {
  let text: string;
  try {
    text = Deno.readTextFileSync(join(directory, INDEX));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return [`no failures in ${directory}`];
    throw error;
  }
  const failures = text.trim().split("\n").map((line): Failure => JSON.parse(line));
  return [...Map.groupBy(failures, ({ test }) => test)]
    .sort(([, a], [, b]) => b.length - a.length)
    .flatMap(([test, all]) => [`${all.length} × ${test}`, `    last: ${all.at(-1)!.output}`]);
}
