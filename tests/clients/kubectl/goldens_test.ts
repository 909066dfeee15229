/**
 * Tests of every command of kubectl, with both versions, against the transcripts in
 * `tests/golden/kubectl`. Each transcript runs in its own cluster for each version, and the output
 * must match. UPDATE=1 rewrites it: check the difference. All requests are checked, too: a fallback
 * that hides a rejected request is a failure.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePort } from "../../free_port.ts";
import { projectRoot } from "../../source_tree.ts";
import {
  makeDataDir,
  run,
  SHORT_GO_RUN,
  startCluster,
  type TestCluster,
} from "../../system/cluster.ts";
import { unmountBelow } from "../../system/runtime/directory.ts";
import { startContainerd } from "../../system/containerd.ts";
import { requireTool, systemTest, type Tool } from "../../system/tools.ts";
import { featuresMissing, problemOf } from "./evaluate_exchange.ts";
import { normalize } from "./normalize.ts";
import { type Exchange, startRecorder } from "./recorder.ts";
import { formatOutput, formatTranscript, parseTranscript, type Step } from "./transcript.ts";
import { untilPasses } from "../../until.ts";

const DIRECTORY = join(projectRoot(), "tests/golden/kubectl");
const VERSIONS = ["1.32", "1.36"] as const;
const WAIT_MILLIS = 60_000;

/** `await TEXT FILE` waits until a command in the background has written the text. */
const AWAIT = `await() {
  until grep -qs -- "$1" "$2"; do
    ((SECONDS < ${WAIT_MILLIS / 1000})) || { echo "$2 lacks $1" >&2; return 1; }
    sleep 0.1
  done
}`;

const toolOf = (version: string) => `kubectl-${version}` as Tool;

/** Transcripts whose pods must really run. */
const ON_CONTAINERD = ["streams"];

function transcripts(): string[] {
  return [...Deno.readDirSync(DIRECTORY)]
    .filter(({ name }) => name.endsWith(".txt"))
    .map(({ name }) => name.slice(0, -".txt".length))
    .sort();
}

const only = Deno.env.get("ONLY");
const isChosen = (name: string) => only === undefined || only === name;

for (const name of transcripts().filter(isChosen)) {
  if (ON_CONTAINERD.includes(name)) continue;
  systemTest(`kubectl's transcript: ${name}`, VERSIONS.map(toolOf), async () => {
    const outputs = await Promise.all(
      VERSIONS.map((version) => inCluster([], (cluster) => play(name, version, cluster))),
    );
    compare(name, outputs);
  });
}

const containerTools = ["containerd", "ctr", "runc", "cni-plugins", "busybox", "ip"] as const;

for (const name of ON_CONTAINERD.filter(isChosen)) {
  const tools = [...VERSIONS.map(toolOf), ...containerTools];
  systemTest(`kubectl's transcript: ${name}`, tools, async () => {
    const outputs: string[][][] = [];
    for (const version of VERSIONS) {
      const containerd = await startContainerd();
      try {
        const flags = ["--cri", `unix://${containerd.socketPath}`];
        outputs.push(await inCluster(flags, (cluster) => play(name, version, cluster)));
      } finally {
        await containerd.stop();
      }
    }
    compare(name, outputs);
  });
}

systemTest("the transcripts of kubectl use every feature of the API", VERSIONS.map(toolOf), () => {
  for (const [version, exchanges] of only === undefined ? met : []) {
    assert.deepEqual(featuresMissing(exchanges), [], version);
  }
  return Promise.resolve();
});

async function inCluster<T>(
  flags: readonly string[],
  use: (cluster: TestCluster) => Promise<T>,
): Promise<T> {
  const dataDir = await makeDataDir();
  const chosen = flags.length > 0 ? flags : ["--cri", "none"];
  const cluster = await startCluster({ dataDir, port: freePort(), flags: chosen });
  try {
    return await use(cluster);
  } finally {
    await cluster.stop();
    await unmountBelow(dataDir);
    await Deno.remove(dataDir, { recursive: true });
  }
}

const read = (name: string) =>
  parseTranscript(Deno.readTextFileSync(join(DIRECTORY, `${name}.txt`)), VERSIONS);

/** The features that each version has used so far. */
const met = new Map<string, Exchange[]>(VERSIONS.map((version) => [version, []]));

/** Runs every step with one version. @returns the lines that each left. */
async function play(name: string, version: string, cluster: TestCluster): Promise<string[][]> {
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
    TZ: "UTC",
    ...SHORT_GO_RUN,
  };
  const outputs: string[][] = [];
  const problems: string[] = [];
  for (const step of read(name).steps) {
    const result = await perform(step, { home, env });
    const exchanges = recorder.take();
    met.get(version)!.push(...exchanges);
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
  return outputs;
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

function compare(name: string, outputs: readonly string[][][]): void {
  const transcript = read(name);
  const seen = transcript.steps.map((_, index) =>
    new Map(VERSIONS.map((version, which) => [version as string, outputs[which][index]]))
  );
  const text = formatTranscript(transcript, seen);
  const path = join(DIRECTORY, `${name}.txt`);
  if (Deno.env.get("UPDATE") === "1") {
    Deno.writeTextFileSync(path, text);
    return;
  }
  const expected = formatTranscript(transcript, transcript.steps.map((step) => step.expected));
  assert.equal(text, expected, `${path} differs; UPDATE=1 rewrites it`);
}
