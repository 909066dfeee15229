/** Files that are expensive to build, and that all tests of one run share. */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";

export const RUN_DIRECTORY_VARIABLE = "BALSA_TEST_RUN_DIRECTORY";

let directory: string | undefined = Deno.env.get(RUN_DIRECTORY_VARIABLE);

/** A file that `deno test` runs without the runner has a directory of its own. */
function runDirectory(): string {
  if (directory !== undefined) return directory;
  const own = directory = Deno.makeTempDirSync({ prefix: "balsa-tests-" });
  addEventListener("unload", () => rmSync(own, { recursive: true, force: true }));
  return own;
}

/**
 * @param build fills a directory; it runs in the first process that needs the files
 * @returns the directory, which tests must not change
 */
export async function buildOnce(
  name: string,
  build: (directory: string) => Promise<unknown>,
): Promise<string> {
  const path = join(runDirectory(), name);
  using lock = await Deno.open(`${path}.lock`, { create: true, write: true });
  await lock.lock(true);
  if (!existsSync(path)) {
    const stage = await Deno.makeTempDir({ dir: runDirectory() });
    await build(stage);
    await Deno.rename(stage, path);
  }
  return path;
}
