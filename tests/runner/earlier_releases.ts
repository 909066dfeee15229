/** Finds the sources and packages of earlier releases, which some tests run. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../source_tree.ts";
import { COMMITS } from "../system/releases.ts";
import { git } from "./git.ts";

export function hasEarlierReleases(): boolean {
  try {
    git("rev-list", "--no-walk", ...Object.values(COMMITS), "--");
    return true;
  } catch {
    return false;
  }
}

/** @returns the specifiers of the packages that only earlier releases use; none without them */
export function earlierPackages(): string[] {
  if (!hasEarlierReleases()) return [];
  const packagesOf = (lock: string) => new Set(Object.keys(JSON.parse(lock).npm));
  // 0.1.0 has no such file, and is only run as a bundle.
  const earlier = Object.values(COMMITS).slice(1)
    .flatMap((commit) => [...packagesOf(git("show", `${commit}:agents/deno.lock`).join("\n"))]);
  const current = packagesOf(readFileSync(join(projectRoot(), "deno.lock"), "utf8"));
  // The versions of its peers can follow that of a package.
  return [...new Set(earlier).difference(current)]
    .map((key) => `npm:${key.replace(/(?<=.@[^_]+)_.*/, "")}`);
}
