/** Builds the files of a release, and gives them to its tests. */
import { rmSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { hashFile } from "../../agents/operations/upgrade/release.ts";
import { buildArchives } from "../../agents/package/archive.ts";
import { run, temporaryDirectory } from "../../agents/package/files.ts";
import { archiveIn, RELEASE_VARIABLE } from "../machine/release_archive.ts";
import type { TestBundle } from "../system/build_bundle.ts";
import { BUNDLE_VARIABLE } from "../system/bundle.ts";
import { git } from "./git.ts";

/**
 * Replaces a directory by one with both archives, the npm package and `SHA256SUMS`.
 * Errors: rejects with the message of the program that failed.
 */
export async function buildRelease(directory: string): Promise<void> {
  rmSync(directory, { recursive: true, force: true });
  await buildArchives(directory, ["amd64", "arm64"]);
  // In the checkout, npm would also pack files that git ignores.
  using stage = temporaryDirectory();
  git("checkout-index", "--all", `--prefix=${stage.path}/`);
  const pack = ["npm", "pack", "--loglevel=error", `--pack-destination=${resolve(directory)}`];
  const tarball = resolve(directory, (await run(pack, stage.path)).trim().split("\n").at(-1)!);
  const sum = `${await hashFile(tarball)}  ${basename(tarball)}\n`;
  Deno.writeTextFileSync(join(directory, "SHA256SUMS"), sum, { append: true });
}

/** @returns variables with which tests install these files, and start the archive's bundle */
export async function unpackForTests(directory: string): Promise<TestBundle> {
  const root = Deno.realPathSync(Deno.makeTempDirSync({ prefix: "balsa-bundle-" }));
  // Services that run as other users start from it.
  Deno.chmodSync(root, 0o755);
  await run(["tar", "--strip-components=1", "-xf", archiveIn(resolve(directory))], root);
  return {
    env: { [RELEASE_VARIABLE]: resolve(directory), [BUNDLE_VARIABLE]: root },
    [Symbol.dispose]: () => Deno.removeSync(root, { recursive: true }),
  };
}
