/**
 * A private containerd for tests: its own directories, socket and network, and images made of
 * busybox.
 */
import { dirname, join } from "node:path";
import {
  endProcess,
  removeContainers,
  removeDirectory,
  run,
  writeNetwork,
} from "./runtime/directory.ts";
import { makeTestImages, PAUSE_IMAGE, type TestImage, writeImages } from "./runtime/image.ts";
import type { RuntimeOptions, TestRuntime } from "./runtime/start.ts";
import { requireTool, toolPath } from "./tools.ts";
import { untilPasses } from "../until.ts";

export { TEST_IMAGE } from "./runtime/image.ts";

export interface TestContainerd extends TestRuntime {
  /** Runs `ctr` against it; resolves with its output. */
  ctr(...args: string[]): Promise<string>;
}

/**
 * Starts containerd and imports the images.
 * @param inside runs it inside this command, such as `nsenter --net=FILE`; its pods then have a
 *   default route to that namespace
 * Errors: throws with its log if it does not respond.
 */
export async function startContainerd(
  inside: readonly string[] = [],
  { hasNetwork = true, isNew = false, pluginDirectory = "/usr/lib/cni" }: RuntimeOptions = {},
): Promise<TestContainerd> {
  const programs = programsOf(isNew);
  const directory = await Deno.makeTempDir({ prefix: "balsa-cri-" });
  // Accessible for other users, such as those of pods with user namespaces.
  await Deno.chmod(directory, 0o711);
  const socketPath = join(directory, "c.sock");
  await writeConfig(directory, socketPath, pluginDirectory);
  if (hasNetwork) await writeNetwork(directory, inside.length > 0);
  let child = await spawn(programs, directory, inside);
  const ctr = (...args: string[]) =>
    run(programs.ctr, ["--address", socketPath, "--namespace", "k8s.io", ...args]);
  const start = async () => {
    child = await spawn(programs, directory, inside);
    await untilPasses(() => ctr("version"));
  };
  const load = async (images: readonly TestImage[]) => {
    const archive = join(directory, "images.tar");
    const layout = await writeImages(directory, images);
    await run("tar", ["-C", layout, "-cf", archive, "."]);
    // Large images, once a node, would fill the disk so far that pods are evicted.
    await Deno.remove(layout, { recursive: true });
    await ctr("images", "import", archive);
    await Deno.remove(archive);
  };
  const stop = async () => {
    await removeTasks(ctr);
    await endProcess(child, "SIGTERM");
    await removeDirectory(directory);
  };
  try {
    await untilPasses(() => ctr("version"));
    await load(await makeTestImages(directory));
  } catch (error) {
    const said = await Deno.readTextFile(join(directory, "log"));
    await stop();
    throw new Error(`containerd did not start: ${error}\n${said.slice(-4000)}`);
  }
  return {
    name: "containerd",
    socketPath,
    networkDirectory: join(directory, "cni"),
    ctr,
    list: async () => (await ctr("containers", "list", "--quiet")).split("\n").filter(Boolean),
    kill: async (id) => void await ctr("tasks", "kill", "--signal", "SIGKILL", id),
    load,
    tag: async (image, name) => void await ctr("images", "tag", image, name),
    end: () => endProcess(child, "SIGKILL"),
    start,
    stop,
  };
}

interface Programs {
  readonly containerd: string;
  readonly ctr: string;
  /** The directory with containerd's shim and runc, before all others. */
  readonly path: readonly string[];
}

/** @param isNew takes Debian's stable ones only if a newer one is missing */
function programsOf(isNew: boolean): Programs {
  const containerd = toolPath("containerd-2.1");
  const ctr = toolPath("ctr-2.1");
  const runc = toolPath("runc-1.4");
  if (isNew && containerd !== null && ctr !== null && runc !== null) {
    return { containerd, ctr, path: [dirname(runc), dirname(containerd)] };
  }
  if (isNew) {
    const reason = "this machine has no containerd 2.1 with runc 1.4";
    if (Deno.env.get("BALSA_FORBID_SKIPS") === "1") throw new Error(reason);
    console.log(`SKIP pods in user namespaces, except their rejection: ${reason}`);
  }
  return { containerd: requireTool("containerd"), ctr: requireTool("ctr"), path: [] };
}

async function spawn(
  { containerd, path }: Programs,
  directory: string,
  inside: readonly string[],
): Promise<Deno.ChildProcess> {
  const log = await Deno.open(join(directory, "log"), { create: true, append: true });
  const [program, ...args] = [...inside, containerd];
  const usual = ["/usr/sbin", "/sbin", Deno.env.get("PATH") ?? "/usr/bin:/bin"];
  const child = new Deno.Command(program, {
    args: [...args, "--config", join(directory, "config.toml")],
    env: { PATH: [...path, ...usual].join(":") },
    stdout: "null",
    stderr: "piped",
  }).spawn();
  void child.stderr.pipeTo(log.writable).catch(() => {});
  return child;
}

async function writeConfig(directory: string, socketPath: string, plugins: string): Promise<void> {
  const cri = 'plugins."io.containerd.grpc.v1.cri"';
  await Deno.mkdir(join(directory, "cni"));
  const config = `version = 2
root = "${directory}/root"
state = "${directory}/state"
[grpc]
  address = "${socketPath}"
[ttrpc]
  address = "${socketPath}.ttrpc"
[${cri}]
  sandbox_image = "${PAUSE_IMAGE}"
  restrict_oom_score_adj = true
  disable_apparmor = true
  stream_server_address = "127.0.0.1"
  stream_server_port = "0"
  [${cri}.registry]
    config_path = "${directory}/hosts"
  [${cri}.cni]
    bin_dir = "${plugins}"
    conf_dir = "${directory}/cni"
  [${cri}.containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    [${cri}.containerd.runtimes.runc.options]
      SystemdCgroup = false
`;
  await Deno.writeTextFile(join(directory, "config.toml"), config);
}

async function removeTasks(ctr: TestContainerd["ctr"]): Promise<void> {
  const tasks = (await ctr("tasks", "list").catch(() => "")).split("\n").slice(1)
    .map((line) => line.split(/\s+/)).filter(([id]) => id !== "");
  await removeContainers(tasks.map(([id, pid]) => ({ id, pid })), async (id) => {
    await ctr("tasks", "kill", "--signal", "SIGKILL", id).catch(() => {});
    await ctr("tasks", "delete", "--force", id);
  });
}
