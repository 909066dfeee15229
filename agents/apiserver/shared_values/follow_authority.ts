/**
 * Applies a rotation of the CA on one server: reads its files from the store at start and while it
 * runs. Manual changes of the files are not reverted.
 */
import { join } from "node:path";
import type { Store } from "../../../store/mod.ts";
import { writeSecret } from "../auth/ca.ts";
import type { Log } from "../../machine/log.ts";
import { followValue } from "./follow_value.ts";
import { digestIn, openValue } from "./sealed_value.ts";
import { AUTHORITY_KEY, readKey } from "./shared_keys.ts";
import { type Authority, filesOf } from "./plan_authority.ts";

/** Contains the version of the store's value that the directory has. */
const TAKEN = "ca-taken";

interface Deps {
  readonly store: Store;
  readonly pkiDirectory: string;
  readonly log: Log;
}

/**
 * Updates the directory before the server reads it: the server was stopped for some time, or is
 * new.
 * @returns the value in the store
 */
export async function takeAuthority(deps: Deps): Promise<string | null> {
  const { text } = await readKey(deps.store, AUTHORITY_KEY);
  if (text !== null) await writeFiles(text, deps);
  return text;
}

/**
 * @param use applies the changes in the directory
 * @returns stops it
 */
export function followAuthority(
  current: string | null,
  use: () => Promise<void>,
  deps: Deps,
): () => void {
  const take = async (stored: string) => {
    await writeFiles(stored, deps);
    await use();
  };
  return followValue({ ...deps, key: AUTHORITY_KEY, current, take });
}

async function writeFiles(stored: string, { log, pkiDirectory }: Deps): Promise<void> {
  const marker = join(pkiDirectory, TAKEN);
  const digest = digestIn(stored);
  if (await Deno.readTextFile(marker).catch(() => null) === digest) return;
  const text = await openValue(stored, pkiDirectory);
  if (text === null) {
    return log("warn", `${pkiDirectory}/sa.key is not that of the other servers: copy it from one`);
  }
  const files = filesOf(JSON.parse(text) as Authority);
  for (const [name, content] of Object.entries(files)) {
    await writeSecret(join(pkiDirectory, name), content);
  }
  await writeSecret(marker, digest);
}
