/** The release archive of this checkout, and other releases that are made from it. */
import { basename, join } from "node:path";
import { run } from "../../../agents/package/files.ts";
import { describeRelease } from "../../../agents/package/manifest.ts";
import {
  directoryName,
  type Manifest,
  releaseName,
} from "../../../agents/operations/upgrade/release.ts";
import { releaseArchive } from "../release_archive.ts";

const MAIN = "dist/command/agents.main.js";

export interface TestArchive {
  readonly path: string;
  readonly release: string;
}

export class Archives {
  private constructor(readonly own: TestArchive, private readonly tree: string) {}

  static async build(directory: string): Promise<Archives> {
    const path = await releaseArchive();
    await Deno.mkdir(directory);
    await run(["tar", "-xf", path], directory);
    const tree = join(directory, basename(path, ".tar.gz"));
    return new Archives({ path, release: releaseName(readManifest(tree)) }, tree);
  }

  /**
   * @param prelude code that runs before each command
   * @param change of the manifest
   */
  async variant(
    commit: string,
    prelude: string,
    change: (manifest: Manifest) => Manifest = (same) => same,
  ): Promise<TestArchive> {
    const { tree } = this;
    const [own, main] = [readManifest(tree), await Deno.readTextFile(join(tree, MAIN))];
    await Deno.writeTextFile(join(tree, MAIN), `${prelude}\n${main}`);
    await Deno.remove(join(tree, "manifest.json"));
    const { deno, platform } = own;
    const manifest = change(await describeRelease(tree, { commit, deno, platform }));
    await Deno.writeTextFile(join(tree, "manifest.json"), JSON.stringify(manifest));
    const path = join(tree, "..", `${directoryName(manifest)}.tar.gz`);
    await run(["tar", "-I", "gzip -1", "-cf", path, basename(tree)], join(tree, ".."));
    await Deno.writeTextFile(join(tree, MAIN), main);
    return { path, release: releaseName(manifest) };
  }
}

function readManifest(tree: string): Manifest {
  return JSON.parse(Deno.readTextFileSync(join(tree, "manifest.json")));
}
