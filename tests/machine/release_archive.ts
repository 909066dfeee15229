/** The files that tests install: those of the release, or ones that are built once per run. */
import { join } from "node:path";
import { ARCHITECTURE } from "../../agents/machine/platform.ts";
import { buildArchives } from "../../agents/package/archive.ts";
import { buildOnce } from "../system/run_directory.ts";

/** The directory with the files that `deno task release` has built. */
export const RELEASE_VARIABLE = "BALSA_TEST_RELEASE";

function fileIn(directory: string, suffix: string): string {
  const { name } = [...Deno.readDirSync(directory)].find(({ name }) => name.endsWith(suffix))!;
  return join(directory, name);
}

/** @returns the path of the archive for this machine */
export function archiveIn(directory: string): string {
  return fileIn(directory, `${ARCHITECTURE}.tar.gz`);
}

/** @returns its path; `SHA256SUMS` is in the same directory */
export async function releaseArchive(): Promise<string> {
  return archiveIn(
    Deno.env.get(RELEASE_VARIABLE) ??
      await buildOnce("archive", (stage) => buildArchives(stage, [ARCHITECTURE])),
  );
}

/** @returns the path of the release's npm package; null outside of a release */
export function releasePackage(): string | null {
  const directory = Deno.env.get(RELEASE_VARIABLE);
  return directory === undefined ? null : fileIn(directory, ".tgz");
}
