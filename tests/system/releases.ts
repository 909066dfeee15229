/** The data that each release has stored, and the program of the previous one. */
import { join } from "node:path";
import { parseTask } from "../../agents/machine/start_command.ts";
import { PREVIOUS_VERSION } from "../../agents/operations/upgrade/release.ts";
import { run } from "../../agents/package/files.ts";
import { projectRoot } from "../source_tree.ts";
import type { StartWay } from "./cluster.ts";

/** They name the files in testdata/. */
export const COMMITS = {
  "0.1.0": "9669e59",
  "0.2.0": "381aeae3",
  "0.3.0": "2f0afb1a",
  "0.4.0": "87b5f51a",
  "1.0.0": "5e06fcd1",
  "1.1.0": "c285d469",
  "1.2.0": "e91179c4",
  "1.3.0": "46475066",
  "1.4.0": "044f33ae",
} as const;

export type Release = keyof typeof COMMITS;

export const RELEASES = Object.keys(COMMITS) as readonly Release[];
export const PREVIOUS_COMMIT: string = COMMITS[PREVIOUS_VERSION];

/** Unpacks testdata/NAME.tar.gz. */
export async function unpackData(name: string, directory: string): Promise<void> {
  await Deno.mkdir(directory, { recursive: true, mode: 0o700 });
  await run(["tar", "-xzf", join(projectRoot(), `tests/testdata/${name}.tar.gz`)], directory);
}

export interface PreviousRelease extends StartWay {
  /** The path of its `store/server.ts`. */
  readonly store: string;
}

/** Writes the sources of the previous release below the directory. */
export async function unpackPrevious(directory: string): Promise<PreviousRelease> {
  const [tarball, sources] = [join(directory, "previous.tar"), join(directory, "previous")];
  const paths = ["deno.json", "package.json", "agents", "scheduler", "store"];
  const archive = ["git", "archive", "--prefix=previous/", "-o", tarball, PREVIOUS_COMMIT];
  await run([...archive, ...paths], projectRoot());
  await run(["tar", "-xf", tarball], directory);
  const { tasks } = JSON.parse(await Deno.readTextFile(join(sources, "deno.json")));
  const { command, environment } = parseTask(tasks.balsa, sources, []);
  return { command, env: environment, store: join(sources, "store/server.ts") };
}
