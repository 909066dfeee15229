/**
 * Runs a transcript of `tests/golden/kubectl`, whose output must match. UPDATE=1 rewrites it: check
 * the difference. All requests are checked, too: a fallback that hides a rejected request is a
 * failure.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { projectRoot } from "../../source_tree.ts";
import { run, SHORT_GO_RUN, type TestCluster, withCluster } from "../cluster.ts";
import { requireTool } from "../tools.ts";
import { problemOf } from "./evaluate_exchange.ts";
import { normalize } from "./normalize.ts";
import { type Exchange, startRecorder } from "./recorder.ts";
import { formatOutput, formatTranscript, parseTranscript, type Step } from "./transcript.ts";
import { DEADLINE_MILLIS, TIMEOUT, untilPasses } from "../../until.ts";

const DIRECTORY = join(projectRoot(), "tests/golden/kubectl");
export const VERSIONS = ["1.32", "1.36"] as const;
export type Version = typeof VERSIONS[number];

export const isUpdate = Deno.env.get("UPDATE") === "1";

/** `await TEXT FILE [COUNT]` waits until a command in the background has written the text. */
const AWAIT = `await() {
  until (($(grep -sc -- "$1" "$2") + 0 >= \${3:-1})); do
    ((SECONDS < ${DEADLINE_MILLIS / 1000})) || { echo "$2 lacks $1" >&2; return 1; }
    sleep 0.1
  done
}`;

export interface Played {
  readonly version: Version;
  /** The lines of each step. */
  readonly outputs: readonly (readonly string[])[];
  readonly exchanges: readonly Exchange[];
}

export const toolOf = (version: Version) => `kubectl-${version}` as const;

export function transcriptNames(): string[] {
  return [...Deno.readDirSync(DIRECTORY)]
    .filter(({ name }) => name.endsWith(".txt"))
    .map(({ name }) => name.slice(0, -".txt".length))
    .sort();
}

const read = (name: string) =>
  parseTranscript(Deno.readTextFileSync(join(DIRECTORY, `${name}.txt`)), VERSIONS);

/** @param flags of the new cluster in which the transcript runs */
export async function playTranscript(
  name: string,
  version: Version,
  flags: readonly string[],
): Promise<Played> {
  let played: Played | undefined;
  await withCluster(flags, async (cluster) => void (played = await play(name, version, cluster)));
  return played!;
}

async function play(name: string, version: Version, cluster: TestCluster): Promise<Played> {
  const recorder = await startRecorder(cluster.kubeconfig);
  const bin = join(cluster.dataDir, "bin");
  await Deno.mkdir(bin);
  await Deno.symlink(requireTool(toolOf(version)), join(bin, "kubectl"));
  const home = join(cluster.dataDir, "home");
  await Deno.mkdir(home);
  const env = {
    HOME: home,
    TMPDIR: home,
    KUBECONFIG: recorder.kubeconfig,
    MANIFESTS: join(DIRECTORY, "manifests"),
    PATH: `${bin}:${Deno.env.get("PATH")}`,
    TIMEOUT,
    TZ: "UTC",
    ...SHORT_GO_RUN,
  };
  const outputs: string[][] = [];
  const problems: string[] = [];
  const all: Exchange[] = [];
  for (const step of read(name).steps) {
    const result = await perform(step, { home, env });
    const exchanges = recorder.take();
    all.push(...exchanges);
    if (!step.isWait) {
      const ending = { command: step.command, ...result };
      problems.push(...exchanges.flatMap((exchange) => problemOf(exchange, ending) ?? []));
    }
    // The names of this run's directories are removed.
    const plain = (text: string) =>
      normalize(
        text.replaceAll(home, "~").replaceAll(cluster.dataDir, "<data>")
          .replaceAll(env.MANIFESTS, "$MANIFESTS"),
      );
    const { code } = result;
    const lines = formatOutput({
      stdout: plain(result.stdout),
      stderr: plain(result.stderr),
      code,
    });
    outputs.push(step.isWait ? [] : lines);
  }
  await recorder.close();
  assert.deepEqual(problems, [], version);
  return { version, outputs, exchanges: all };
}

async function perform(
  step: Step,
  { home, env }: { readonly home: string; readonly env: Record<string, string> },
) {
  const once = () => run("/bin/bash", ["-c", `${AWAIT}; cd ${home}; ${step.command}`], { env });
  if (!step.isWait) return once();
  return await untilPasses(async () => {
    const result = await once();
    assert.equal(result.code, 0, `${step.command}\n${result.stdout}${result.stderr}`);
    return result;
  }, 150);
}

/** @param runs of all versions if `isUpdate` */
export function compareTranscript(name: string, runs: readonly Played[]): void {
  const transcript = read(name);
  const textOf = (linesOf: (run: Played, step: number) => readonly string[]) =>
    formatTranscript(
      transcript,
      transcript.steps.map((_, step) => new Map(runs.map((it) => [it.version, linesOf(it, step)]))),
    );
  const text = textOf(({ outputs }, step) => outputs[step]);
  const path = join(DIRECTORY, `${name}.txt`);
  if (isUpdate) return Deno.writeTextFileSync(path, text);
  const expected = textOf(({ version }, step) => transcript.steps[step].expected.get(version)!);
  assert.equal(text, expected, `${path} differs; UPDATE=1 rewrites it`);
}
