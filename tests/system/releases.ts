/**
 * Programs of earlier releases. They were built in a clone of their commit with `deno bundle
 * --minify --platform deno`: testdata/balsa_COMMIT.js.br from agents/main.ts, and
 * testdata/store_server_COMMIT.js.gz from store/server.ts.
 */
import { Buffer } from "node:buffer";
import { join } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { parseTask } from "../../agents/machine/start_command.ts";
import { run } from "../../agents/package/files.ts";
import { projectRoot } from "../source_tree.ts";
import type { StartWay } from "./cluster.ts";

/** They name the files in testdata/, and the sources of the releases that have no program there. */
export const COMMITS = {
  "0.1.0": "9669e59",
  "0.2.0": "381aeae3",
  "0.3.0": "2f0afb1a",
  "0.4.0": "87b5f51a",
  "1.0.0": "5e06fcd1",
  "1.1.0": "c285d469",
  "1.2.0": "e91179c4",
  "1.3.0": "46475066",
} as const;

/** CI tests the upgrade from it. */
export const PREVIOUS_RELEASE = Object.keys(COMMITS).at(-1) as keyof typeof COMMITS;

export type Release = "0.1.0" | "0.2.0";

/** Unpacks a whole release. @returns how its `balsa` commands start */
export async function startWayOf(release: Release, directory: string): Promise<StartWay> {
  const path = join(projectRoot(), `tests/testdata/balsa_${COMMITS[release]}.js.br`);
  const packed = await Deno.readFile(path);
  const program = join(directory, `balsa_${release}.js`);
  await Deno.writeFile(program, brotliDecompressSync(Buffer.from(packed)));
  return { command: [Deno.execPath(), "run", "-A", "--no-config", "--unstable-net", program] };
}

/** Unpacks the store of a release. @returns the path of its program */
export async function storeProgramOf(release: Release, directory: string): Promise<string> {
  const path = join(directory, `store_${release}.js`);
  const packed = join(projectRoot(), `tests/testdata/store_server_${COMMITS[release]}.js.gz`);
  const { readable } = await Deno.open(packed);
  await Deno.writeFile(path, readable.pipeThrough(new DecompressionStream("gzip")));
  return path;
}

/** Writes the sources of a commit to the directory. */
export async function unpackCommit(commit: string, directory: string): Promise<StartWay> {
  const [tarball, sources] = [join(directory, `${commit}.tar`), join(directory, commit)];
  await run(["git", "archive", `--prefix=${commit}/`, "-o", tarball, commit], projectRoot());
  await run(["tar", "-xf", tarball], directory);
  const { tasks } = JSON.parse(await Deno.readTextFile(join(sources, "deno.json")));
  const { command, environment } = parseTask(tasks.balsa, sources, []);
  return { command, env: environment };
}
