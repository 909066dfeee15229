/** Runs git in the project. */
import { projectRoot } from "../source_tree.ts";

/** @returns the lines of its output. Errors: throws with git's message. */
export function git(...args: string[]): string[] {
  const { success, stdout, stderr } = new Deno.Command("git", { args, cwd: projectRoot() })
    .outputSync();
  const decoder = new TextDecoder();
  if (!success) throw new Error(`git ${args.join(" ")}: ${decoder.decode(stderr).trim()}`);
  return decoder.decode(stdout).split("\n").filter((line) => line !== "");
}

/** @returns the commit, with `-modified` if tracked files differ from it */
export function describeCheckout(): string {
  return git("describe", "--always", "--abbrev=40", "--exclude=*", "--dirty=-modified")[0];
}
