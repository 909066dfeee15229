/**
 * Applies a rotation of the CA on one server: reads its files from the store at start and while it
 * runs. Manual changes of the files are not reverted.
 */
import { join } from "node:path";
import { writeSecret } from "../auth/ca.ts";
import { type FollowerDeps, followValue } from "./follow_value.ts";
import { digestIn, openValue } from "./sealed_value.ts";
import { AUTHORITY_KEY, readKey } from "./shared_keys.ts";
import { type Authority, filesOf } from "./plan_authority.ts";

/** Contains the version of the store's value that the directory has. */
const TAKEN = "ca-taken";

interface Deps extends FollowerDeps {
  readonly pkiDirectory: string;
}

/**
 * Updates the directory before the server reads it: the server was stopped for some time, or is
 * new.
 * @returns the value in the store; null if there is none that this server can decrypt
 */
export async function takeAuthority(deps: Deps): Promise<string | null> {
  const { text } = await readKey(deps.store, AUTHORITY_KEY);
  return text !== null && await writeFiles(text, deps) ? text : null;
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
    if (!await writeFiles(stored, deps)) {
      throw new Error(
        `${deps.pkiDirectory}/sa.key is not that of the other servers: copy it from one`,
      );
    }
    await use();
  };
  return followValue({ ...deps, key: AUTHORITY_KEY, current, take });
}

/** @returns false if another key sealed the value */
async function writeFiles(stored: string, { pkiDirectory }: Deps): Promise<boolean> {
  const marker = join(pkiDirectory, TAKEN);
  const digest = digestIn(stored);
  if (await Deno.readTextFile(marker).catch(() => null) === digest) return true;
  const text = await openValue(stored, pkiDirectory);
  if (text === null) return false;
  const files = filesOf(JSON.parse(text) as Authority);
  for (const [name, content] of Object.entries(files)) {
    await writeSecret(join(pkiDirectory, name), content);
  }
  await writeSecret(marker, digest);
  return true;
}
