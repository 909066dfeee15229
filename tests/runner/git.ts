/** Runs git in the current directory. */

/** @returns the lines of its output. Errors: throws with git's message. */
export function git(...args: string[]): string[] {
  const { success, stdout, stderr } = new Deno.Command("git", { args }).outputSync();
  const decoder = new TextDecoder();
  if (!success) throw new Error(`git ${args.join(" ")}: ${decoder.decode(stderr).trim()}`);
  return decoder.decode(stdout).split("\n").filter((line) => line !== "");
}
