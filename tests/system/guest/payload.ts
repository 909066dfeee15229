/**
 * The guest's second disk: the release archive, Deno's cache, and the key for ssh. Deno's compiler
 * runs on this machine, because the guest is slow.
 */
import { basename, join } from "node:path";
import { buildArchives } from "../../../agents/package/archive.ts";
import { BUNDLE, bundledTask, parseTask } from "../../../agents/up/machine/start_command.ts";
import { projectRoot } from "../../source_tree.ts";
import { run } from "../runtime/directory.ts";
import { makeDisk, PAYLOAD } from "./base_image.ts";

/** The guest's directory with the archive. */
export const DOWNLOADS = `${PAYLOAD}/downloads`;
/** Precedes the commands of Balsa in the guest. */
export const USE_CACHE = `export DENO_DIR=${PAYLOAD}/deno`;

/**
 * Deno parses each file of the bundle once, and stores V8's code for the modules of a server and an
 * agent. Its cache is keyed by path, so the files are mounted where the guest unpacks them.
 */
const FILL_CACHE = `set -e
mount --bind "$0" ${PAYLOAD}
tar -C ${PAYLOAD} -xf ${DOWNLOADS}/*.tar.gz
cd ${PAYLOAD}/balsa-*
${USE_CACHE}
for command in server agent setup teardown; do bin/balsa $command --help; done
libexec/deno cache --quiet --no-config --no-lock ${BUNDLE}/*.js
for name in server agent set_up tear_down service_flags; do
  printf 'import "%s";\\n' $PWD/${BUNDLE}/$name-*.js
done > ${PAYLOAD}/imports.js
libexec/deno "$@" ${PAYLOAD}/imports.js
rm -r "$PWD"`;

/** @param publicKey path of the key with which root can log in */
export async function makePayload(disk: string, publicKey: string): Promise<void> {
  const files = `${disk}-files`;
  await Deno.mkdir(files, { mode: 0o755 });
  const [archive] = await buildArchives(join(files, basename(DOWNLOADS)), ["amd64"]);
  // V8 rejects code that was compiled with other flags.
  const { tasks } = JSON.parse(await Deno.readTextFile(join(projectRoot(), "deno.json")));
  const release = join(PAYLOAD, basename(archive, ".tar.gz"));
  const flags = parseTask(bundledTask(tasks.balsa), release, []).command.slice(1, -1);
  await run("unshare", ["--mount", "sh", "-c", FILL_CACHE, files, ...flags]);
  await Deno.copyFile(publicKey, join(files, "key.pub"));
  await makeDisk(files, disk, "2G");
  await Deno.remove(files, { recursive: true });
}
