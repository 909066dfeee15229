/**
 * The guest's second disk: the packed and installed `balsa` command, Deno's cache, and the key for
 * ssh. npm and Deno's compiler run on this machine, because the guest is slow and has no network.
 */
import { join } from "node:path";
import { bundleCommand } from "../../../agents/package/bundle_command.ts";
import { BUNDLE, bundledTask, parseTask } from "../../../agents/up/machine/start_command.ts";
import { projectRoot } from "../../source_tree.ts";
import { run } from "../runtime/directory.ts";
import { requireTool } from "../tools.ts";
import { makeDisk, PAYLOAD } from "./base_image.ts";

/** The command in the guest. */
export const BALSA = `DENO_DIR=${PAYLOAD}/deno ${PAYLOAD}/balsa/bin/balsa`;
const SOURCES = `${PAYLOAD}/balsa/lib/node_modules/@balsa/balsa`;

/**
 * Deno parses each file of the bundle once, and stores V8's code for the modules of a server and an
 * agent. Its cache is keyed by path, so the files are mounted where the guest has them.
 */
const FILL_CACHE = `set -e
mount --bind "$0" ${PAYLOAD}
for command in server agent install "token create"; do ${BALSA} $command --help; done
cd ${SOURCES}
export DENO_DIR=${PAYLOAD}/deno
node_modules/@deno/*/deno cache --quiet --no-config --no-lock ${BUNDLE}/*.js
printf 'import "%s";\\n' ${SOURCES}/${BUNDLE}/server-*.js ${SOURCES}/${BUNDLE}/agent-*.js \\
  > ${PAYLOAD}/imports.js
node_modules/@deno/*/deno "$@" ${PAYLOAD}/imports.js`;

/** @param publicKey path of the key with which root can log in */
export async function makePayload(disk: string, publicKey: string): Promise<void> {
  const files = `${disk}-files`;
  await Deno.mkdir(files, { mode: 0o755 });
  const tarball = await pack(`${disk}-sources`);
  await run(requireTool("npm"), ["install", "--global", "--prefix", join(files, "balsa"), tarball]);
  // V8 rejects code that was compiled with other flags.
  const { tasks } = JSON.parse(await Deno.readTextFile(join(projectRoot(), "deno.json")));
  const flags = parseTask(bundledTask(tasks.balsa), SOURCES, []).command.slice(1, -1);
  await run("unshare", ["--mount", "sh", "-c", FILL_CACHE, files, ...flags]);
  await Deno.copyFile(publicKey, join(files, "key.pub"));
  await makeDisk(files, disk, "2G");
  await Deno.remove(files, { recursive: true });
}

/**
 * Packs a copy without the libraries: the test of the package builds them in the checkout at the
 * same time.
 * @returns the tarball
 */
async function pack(copy: string): Promise<string> {
  const { files } = JSON.parse(await Deno.readTextFile(join(projectRoot(), "package.json")));
  const names = ["package.json", ...files].filter((name) => name !== "dist" && name[0] !== "!");
  await Deno.mkdir(copy);
  await run("cp", ["-r", ...names.map((name) => join(projectRoot(), name)), copy]);
  await bundleCommand(copy);
  const options = ["--silent", "--ignore-scripts", "--pack-destination", copy];
  return join(copy, (await run(requireTool("npm"), ["pack", ...options, copy])).trim());
}
