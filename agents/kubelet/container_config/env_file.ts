/**
 * Variables from a file that a container has written into one of its pod's volumes.
 * Source: pkg/kubelet/util/env (v1.36): shell syntax, with all values in single quotes.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { namesOfPart, openPart } from "../volumes/sub_path.ts";

/** Files are written by containers, and read into the kubelet's memory. */
const MAX_BYTES = 2 ** 20;
/** A comment, a variable whose value is empty or in quotes, or nothing. */
const ENTRY = /[ \t]*(?:#[^\n]*|([^\n=]*)=(?:[ \t][^\n]*|'([^']*)'[ \t]*(?:#[^\n]*)?))?(?:\n|$)/y;

/**
 * PURE.
 * @returns the variable's value; empty if it is not set
 * Errors: throws with the number of the first invalid line up to the requested variable.
 */
export function variableIn(text: string, key: string): string {
  const lines = text.replace(/^\ufeff/, "").replaceAll("\r\n", "\n");
  for (let at = 0; at < lines.length; at = ENTRY.lastIndex) {
    ENTRY.lastIndex = at;
    const entry = ENTRY.exec(lines);
    const name = entry?.[1];
    if (entry === null || name === "" || /[ \t]$/.test(name ?? "")) {
      const line = lines.slice(0, at).split("\n").length;
      throw new Error(`line ${line} is not of the form NAME='value'`);
    }
    if (name === key) return entry[2] ?? "";
  }
  return "";
}

/**
 * @param path below the volume; links can't leave it
 * @returns null if there is no such file
 */
export async function readVolumeFile(volumePath: string, path: string): Promise<string | null> {
  const isThere = await Deno.stat(join(volumePath, path)).then(() => true, () => false);
  if (!isThere) return null;
  const base = await Deno.realPath(volumePath);
  const part = await openPart(base, await namesOfPart(base, path));
  try {
    const found = await part.stat();
    if (!found.isFile()) throw new Error(`${path} is not a file`);
    if (found.size > MAX_BYTES) throw new Error(`${path} has more than 1 MiB`);
    return await readFile(`/proc/self/fd/${part.fd}`, "utf8");
  } finally {
    await part.close();
  }
}
