/** The link by which the shell finds the command of a release archive. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";

const LINK = "/usr/local/bin/balsa";

/** @returns null unless the command belongs to an unpacked release archive */
function releaseOf(command: string): string | null {
  const root = dirname(dirname(command));
  return existsSync(join(root, "libexec/deno")) ? root : null;
}

/** @returns null if the path is not a link to a release archive */
async function linkedRelease(): Promise<string | null> {
  const target = await Deno.readLink(LINK).catch(() => null);
  return target === null ? null : releaseOf(target);
}

/** Links a release, by default this one, unless another program has the name. */
export async function linkCommand(
  print: (line: string) => void,
  root = releaseOf(Deno.execPath()),
): Promise<void> {
  if (root === null) return;
  if (await linkedRelease() !== null) await Deno.remove(LINK);
  await Deno.symlink(join(root, "bin/balsa"), LINK).then(
    () => print(`created ${LINK}`),
    ({ message }: Error) => print(`the command is ${root}/bin/balsa: ${message}`),
  );
}

export async function unlinkCommand(print: (line: string) => void): Promise<void> {
  const root = await linkedRelease();
  if (root === null) return;
  await Deno.remove(LINK);
  print(`removed ${LINK}`);
  print(`kept the program in ${root}`);
}
