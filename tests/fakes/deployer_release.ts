/** The deployer of one server, in this release or the previous one, with a directory in memory. */
import { runHelmCharts } from "../../agents/addons/helm/run_charts.ts";
import type { DirectoryReading } from "../../agents/addons/manifests/read_manifests.ts";
import { Manifests } from "../../agents/addons/manifests/run_manifests.ts";
import {
  ManifestSubmitter,
  type SubmitDeps,
} from "../../agents/addons/manifests/submit_manifests.ts";

export interface RunningDeployer {
  /** The work of every server. */
  poll(): Promise<void>;
  /** The work of the leading one. */
  lead(): Promise<void>;
}

/** The code of one release. */
export interface Release {
  readonly start: (dataDir: string, deps: SubmitDeps) => RunningDeployer;
  readonly runHelmCharts: typeof runHelmCharts;
}

export const CURRENT: Release = {
  start(dataDir, deps) {
    const submitter = new ManifestSubmitter(dataDir, deps);
    const manifests = new Manifests(deps);
    return { poll: () => submitter.poll(), lead: () => manifests.poll() };
  },
  runHelmCharts,
};

let root: string | undefined;

/** @returns a data directory that is deleted when the tests end */
export function temporaryDataDir(): string {
  if (root === undefined) {
    root = Deno.makeTempDirSync({ prefix: "balsa-deployer-" });
    addEventListener("unload", () => Deno.removeSync(root!, { recursive: true }));
  }
  return Deno.makeTempDirSync({ dir: root });
}

/** A directory whose files were written long ago. */
export function readingOf(texts: ReadonlyMap<string, string>): DirectoryReading {
  const files = new Map(texts.entries().map(([path, text]) => [path, { text, modifiedMillis: 1 }]));
  return { files, problems: new Map() };
}
