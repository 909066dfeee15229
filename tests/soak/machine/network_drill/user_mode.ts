/**
 * Runs a file of tests in User-Mode Linux, which is built once from Debian's sources. It sees this
 * machine's files, changes them only in its memory, and has no network device.
 */
import assert from "node:assert/strict";
import { basename, dirname, join } from "node:path";
import { releaseArchive } from "../../../machine/release_archive.ts";
import { projectRoot } from "../../../source_tree.ts";
import { RUN_DIRECTORY_VARIABLE } from "../../../system/run_directory.ts";
import { run as must } from "../../../system/runtime/directory.ts";
import { requireTool } from "../../../system/tools.ts";

export const KERNEL_NEEDS = ["linux-source", "make", "bc", "bison", "flex"] as const;
const PASSED = "the tests in this kernel have passed";

async function buildKernel(): Promise<string> {
  const sources = requireTool("linux-source");
  const { name } = [...Deno.readDirSync(sources)].find(({ name }) => name.endsWith(".tar.xz"))!;
  const directory = join(Deno.env.get("HOME")!, ".cache/balsa-tests", basename(name, ".tar.xz"));
  await must("sh", [join(import.meta.dirname!, "build_kernel.sh"), join(sources, name), directory]);
  return join(directory, "linux");
}

/** The runtime needs a temporary directory that is not an overlay. */
function firstProgram(file: string, runDirectory: string): string {
  const inherited = ["HOME", "PATH", "DENO_DIR"].filter((name) => Deno.env.has(name));
  return `#!/bin/sh
export ${inherited.map((name) => `${name}='${Deno.env.get(name)}'`).join(" ")}
export NO_COLOR=1 TMPDIR=/srv ${RUN_DIRECTORY_VARIABLE}='${runDirectory}'
mount -t tmpfs none /mnt
mkdir /mnt/upper /mnt/work /mnt/root
mount -t overlay -o lowerdir=/,upperdir=/mnt/upper,workdir=/mnt/work none /mnt/root
cd /mnt/root
pivot_root . mnt
mount -t proc none /proc
mount -t sysfs none /sys
mount -t cgroup2 none /sys/fs/cgroup
mount -t devtmpfs none /dev
for path in /run /srv /var/log; do mount -t tmpfs none $path; done
mount --make-rshared /
ip link set lo up
hostname guest
cd '${projectRoot()}'
{ '${Deno.execPath()}' test -A --no-check --cached-only '${file}' && echo ${PASSED}; } 2>&1 | cat
busybox poweroff -f
`;
}

export async function testInUserMode(file: string): Promise<void> {
  const [kernel, archive] = await Promise.all([buildKernel(), releaseArchive()]);
  await must(Deno.execPath(), ["cache", file]);
  await using stack = new AsyncDisposableStack();
  const directory = await Deno.makeTempDir({ prefix: "balsa-uml-" });
  stack.defer(() => Deno.remove(directory, { recursive: true }));
  const init = join(directory, "init");
  await Deno.writeTextFile(init, firstProgram(file, dirname(dirname(archive))), { mode: 0o755 });
  const args = [
    ...["mem=6G", "ncpus=2", "seccomp=on", "rootfstype=hostfs", "rootflags=/", "ro", "quiet"],
    ...[`init=${init}`, `uml_dir=${directory}`, "con=null", "con0=null,fd:1"],
  ];
  // Its memory is a file there.
  const env = { TMPDIR: "/dev/shm" };
  const child = new Deno.Command(kernel, { args, env, stdin: "null", stdout: "piped" }).spawn();
  let output = "";
  for await (const bytes of child.stdout) {
    Deno.stdout.writeSync(bytes);
    output += new TextDecoder().decode(bytes);
  }
  await child.status;
  assert(output.includes(PASSED), "the tests in User-Mode Linux have failed; see their output");
}
