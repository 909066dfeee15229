/** The release archive of this checkout, which is built once per run of the tests. */
import { join } from "node:path";
import { ARCHITECTURE } from "../../agents/machine/platform.ts";
import { buildArchives } from "../../agents/package/archive.ts";
import { buildOnce } from "../system/run_directory.ts";

/** @returns its path; `SHA256SUMS` is in the same directory */
export async function releaseArchive(): Promise<string> {
  const directory = await buildOnce("archive", (stage) => buildArchives(stage, [ARCHITECTURE]));
  const { name } = [...Deno.readDirSync(directory)].find(({ name }) => name.endsWith(".tar.gz"))!;
  return join(directory, name);
}
