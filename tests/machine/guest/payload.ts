/**
 * The guest's second disk: the release archive, Deno's cache, and the key for ssh. Deno's compiler
 * runs on this machine, because the guest is slow.
 */
import { basename, join } from "node:path";
import { buildArchives } from "../../../agents/package/archive.ts";
import { BUNDLE } from "../../../agents/up/machine/start_command.ts";
import { run } from "../../system/runtime/directory.ts";
import { makeDisk, PAYLOAD } from "./base_image.ts";

/** The guest's directory with the archive. */
export const DOWNLOADS = `${PAYLOAD}/downloads`;
/** Precedes the commands of Balsa in the guest. */
export const USE_CACHE = `export DENO_DIR=${PAYLOAD}/deno`;

/** Deno's cache is keyed by path, so the files are mounted where the guest unpacks them. */
const FILL_CACHE = `set -e
mount --bind "$0" ${PAYLOAD}
tar -C ${PAYLOAD} -xf ${DOWNLOADS}/*.tar.gz
cd ${PAYLOAD}/balsa-*
${USE_CACHE}
for command in server agent setup teardown; do bin/balsa $command --help; done
libexec/deno cache --quiet --no-config --no-lock ${BUNDLE}/*worker.js
rm -r "$PWD"`;

/** @param publicKey path of the key with which root can log in */
export async function makePayload(disk: string, publicKey: string): Promise<void> {
  const files = `${disk}-files`;
  await Deno.mkdir(files, { mode: 0o755 });
  await buildArchives(join(files, basename(DOWNLOADS)), ["amd64"]);
  await run("unshare", ["--mount", "sh", "-c", FILL_CACHE, files]);
  await Deno.copyFile(publicKey, join(files, "key.pub"));
  await makeDisk(files, disk, "2G");
  await Deno.remove(files, { recursive: true });
}
