/**
 * A private CRI-O for tests: its own directories, socket and network, and images made of busybox.
 * CRI-O reads images only from registries, so skopeo copies them to its storage. It uses runc,
 * because crun does not run with both versions of cgroups.
 */
import { join } from "node:path";
import { requireTool } from "../tools.ts";
import { endProcess, removeContainers, removeDirectory, run, writeNetwork } from "./directory.ts";
import { makeTestImages, PAUSE_IMAGE, type TestImage, writeImages } from "./image.ts";
import type { RuntimeOptions, TestRuntime } from "./start.ts";
import { untilPasses } from "../../until.ts";

/** Errors: throws with its log if it does not respond. */
export async function startCrio(
  inside: readonly string[],
  { hasNetwork = true }: RuntimeOptions,
): Promise<TestRuntime> {
  const directory = await Deno.makeTempDir({ prefix: "balsa-cri-" });
  const socketPath = join(directory, "c.sock");
  await writeConfig(directory, socketPath);
  if (hasNetwork) await writeNetwork(directory, inside.length > 0);
  const storage = `containers-storage:[overlay@${directory}/root+${directory}/run]`;
  const load = async (images: readonly TestImage[]) => {
    const layout = await writeImages(directory, images);
    for (const { name } of images) {
      await skopeo("copy", `oci:${layout}:${name}`, `${storage}${name}`);
    }
  };
  await load(await makeTestImages(directory));
  let child = await spawn(directory, inside);
  const runc = (...args: string[]) =>
    run(requireTool("crio-runc"), ["--root", join(directory, "runc"), ...args]);
  const end = () => endProcess(child, "SIGKILL");
  const start = async () => {
    child = await spawn(directory, inside);
    await untilPasses(() => answers(socketPath));
  };
  const stop = async () => {
    const running = JSON.parse(await runc("list", "--format", "json").catch(() => "[]"));
    await removeContainers(running ?? [], (id) => runc("delete", "--force", id));
    await end();
    await removeDirectory(directory);
  };
  try {
    await untilPasses(() => answers(socketPath));
  } catch (error) {
    const said = await Deno.readTextFile(join(directory, "log"));
    await stop();
    throw new Error(`CRI-O did not start: ${error}\n${said.slice(-4000)}`);
  }
  return {
    name: "cri-o",
    socketPath,
    networkDirectory: join(directory, "cni"),
    list: () => storedIds(directory),
    kill: async (id) => void await runc("kill", id, "KILL"),
    load,
    tag: (image, name) => skopeo("copy", `${storage}${image}`, `${storage}${name}`),
    end,
    start,
    stop,
  };
}

async function skopeo(...args: string[]): Promise<void> {
  await run(requireTool("skopeo"), ["--insecure-policy", ...args]);
}

/** Its socket exists some time before it accepts requests. */
async function answers(socketPath: string): Promise<void> {
  await run(requireTool("crio"), ["status", "--socket", socketPath, "info"]);
}

async function spawn(directory: string, inside: readonly string[]): Promise<Deno.ChildProcess> {
  const log = await Deno.open(join(directory, "log"), { create: true, append: true });
  const [program, ...args] = [...inside, requireTool("crio")];
  const child = new Deno.Command(program, {
    args: [...args, "--config", join(directory, "crio.conf"), "--config-dir", ""],
    env: { PATH: `/usr/sbin:/sbin:${Deno.env.get("PATH") ?? "/usr/bin:/bin"}` },
    stdout: "null",
    stderr: "piped",
  }).spawn();
  void child.stderr.pipeTo(log.writable).catch(() => {});
  return child;
}

/** Of containers and sandboxes, as in its files: few survive a reboot. */
async function storedIds(directory: string): Promise<string[]> {
  const texts = ["containers.json", "volatile-containers.json"].map((name) =>
    Deno.readTextFile(join(directory, "root/overlay-containers", name)).catch(() => "[]")
  );
  const all: { id: string }[] = (await Promise.all(texts)).flatMap((text) => JSON.parse(text));
  return all.map(({ id }) => id);
}

async function writeConfig(directory: string, socketPath: string): Promise<void> {
  await Deno.mkdir(join(directory, "cni"));
  const config = `[crio]
root = "${directory}/root"
runroot = "${directory}/run"
storage_driver = "overlay"
log_dir = "${directory}/pods"
version_file = "${directory}/version"
version_file_persist = "${directory}/version-kept"
clean_shutdown_file = "${directory}/clean"
[crio.api]
listen = "${socketPath}"
stream_address = "127.0.0.1"
stream_port = "0"
[crio.runtime]
cgroup_manager = "cgroupfs"
default_runtime = "runc"
container_exits_dir = "${directory}/exits"
# Short: the path of a socket has 107 characters at most, and an id 64.
container_attach_socket_dir = "${directory}/a"
namespaces_dir = "${directory}/namespaces"
[crio.runtime.runtimes.runc]
runtime_path = "${requireTool("crio-runc")}"
runtime_root = "${directory}/runc"
monitor_cgroup = "pod"
[crio.image]
pause_image = "${PAUSE_IMAGE}"
pause_command = ""
[crio.network]
network_dir = "${directory}/cni"
plugin_dirs = ["/usr/lib/cni"]
[crio.nri]
enable_nri = false
[crio.stats]
stats_collection_period = 0
`;
  await Deno.writeTextFile(join(directory, "crio.conf"), config);
}
