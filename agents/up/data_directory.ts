/** Selects the data directory that a command uses. */
import { StartupError } from "../machine/startup_error.ts";

/** Of `balsa up`, and of `balsa server`. */
const USUAL = [".balsa", "/var/lib/balsa"];

/** Errors: rejects with StartupError if there is none. */
export async function findDataDirectory(given: string | null): Promise<string> {
  for (const path of given === null ? USUAL : [given]) {
    if (await Deno.stat(path).then(({ isDirectory }) => isDirectory, () => false)) return path;
  }
  const places = given ?? USUAL.join(" and ");
  const verb = given === null ? "contain" : "contains";
  throw new StartupError(`${places} ${verb} no cluster's data`, "set --data-dir to its directory");
}
