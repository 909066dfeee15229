/**
 * The guest's second disk: the packed and installed `balsa` command, Deno's cache, and the key for
 * ssh. npm and Deno's transpiler run on this machine, because the guest is slow and has no network.
 */
import { join } from "node:path";
import { parseTask } from "../../../agents/up/machine/start_command.ts";
import { projectRoot } from "../../source_tree.ts";
import { run } from "../runtime/directory.ts";
import { requireTool } from "../tools.ts";
import { makeDisk, PAYLOAD } from "./base_image.ts";

/** The command in the guest. */
export const BALSA = `DENO_DIR=${PAYLOAD}/deno ${PAYLOAD}/balsa/bin/balsa`;
const SOURCES = `${PAYLOAD}/balsa/lib/node_modules/@balsa/balsa`;

/** Imports the modules of a server and an agent, so that Deno stores V8's code for them. */
const IMPORTS = ["commands/server", "commands/agent", "up/server/server", "up/server/agent"]
  .map((name) => `import "${SOURCES}/agents/${name}.ts";\n`).join("");

/**
 * The help downloads the locked packages; `deno cache` transpiles the modules that are loaded later,
 * and gets a copy of the lock file, to which it adds packages of types. Deno's cache is keyed by
 * path, so the files are mounted where the guest has them.
 */
const FILL_CACHE = `set -e
mount --bind "$0" ${PAYLOAD}
for command in server agent install "token create"; do ${BALSA} $command --help; done
cd ${SOURCES}
cp agents/deno.lock ${PAYLOAD}/copy.lock
export DENO_DIR=${PAYLOAD}/deno DENO_TLS_CA_STORE="\${DENO_TLS_CA_STORE:-system,mozilla}"
node_modules/@deno/*/deno cache --quiet --no-config --import-map=deno.json \\
  --lock=${PAYLOAD}/copy.lock agents/main.ts $(find agents/up agents/kubelet -name '*.ts')
node_modules/@deno/*/deno "$@" ${PAYLOAD}/imports.js`;

/** @param publicKey path of the key with which root can log in */
export async function makePayload(disk: string, publicKey: string): Promise<void> {
  const files = `${disk}-files`;
  await Deno.mkdir(files, { mode: 0o755 });
  const tarball = await pack(`${disk}-sources`);
  await run(requireTool("npm"), ["install", "--global", "--prefix", join(files, "balsa"), tarball]);
  await Deno.writeTextFile(join(files, "imports.js"), IMPORTS);
  // V8 rejects code that was compiled with other flags.
  const { tasks } = JSON.parse(await Deno.readTextFile(join(projectRoot(), "deno.json")));
  const flags = parseTask(tasks.balsa, SOURCES, []).command.slice(1, -1);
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
  const options = ["--silent", "--ignore-scripts", "--pack-destination", copy];
  return join(copy, (await run(requireTool("npm"), ["pack", ...options, copy])).trim());
}
