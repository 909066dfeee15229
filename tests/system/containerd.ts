/**
 * A private containerd for tests: its own directories, socket and network, and images made of
 * busybox. It is version 1.7, unless `BALSA_TEST_CRI` selects 2.1.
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
import { selectedRuntime } from "./runtime/selection.ts";
import type { RuntimeOptions, TestRuntime } from "./runtime/start.ts";
import { type Need, requireTool } from "./tools.ts";
import { untilPasses } from "../until.ts";

export { TEST_IMAGE } from "./runtime/image.ts";

/** User namespaces need containerd 2 and runc 1.2; the older pair covers their rejection. */
const TOOLS = selectedRuntime() === "containerd-2.1"
  ? { containerd: "containerd-2.1", ctr: "ctr-2.1", runc: "runc-1.4" } as const
  : { containerd: "containerd-1.7", ctr: "ctr-1.7", runc: "runc" } as const;

/** @returns a command prefix that puts `ctr` on PATH, as containerd's package does */
export function withCtr(): readonly string[] {
  return ["env", `PATH=${dirname(requireTool(TOOLS.ctr))}:${Deno.env.get("PATH")}`];
}

/**
 * containerd 2 does not report its directory of registries, so it has the one of the manual.
 * @param directory of the runtime's own files
 */
export function hostsDirectoryOf(directory: string): string {
  return selectedRuntime() === "containerd-2.1" ? "/etc/containerd/certs.d" : `${directory}/hosts`;
}

/** The tools that `startContainerd` needs. */
export const CONTAINERD_NEEDS: readonly Need[] = [
  ...Object.values(TOOLS),
  ...["root", "cni-plugins", "busybox", "ip"] as const,
];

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
  { hasNetwork = false, pluginDirectory = "/usr/lib/cni" }: RuntimeOptions = {},
): Promise<TestContainerd> {
  const directory = await Deno.makeTempDir({ prefix: "balsa-cri-" });
  // Accessible for other users, such as those of pods with user namespaces.
  await Deno.chmod(directory, 0o711);
  const socketPath = join(directory, "c.sock");
  await writeConfig(directory, socketPath, pluginDirectory);
  if (hasNetwork) await writeNetwork(directory, inside.length > 0);
  let child = await spawn(directory, inside);
  const ctr = (...args: string[]) =>
    run(requireTool(TOOLS.ctr), ["--address", socketPath, "--namespace", "k8s.io", ...args]);
  const start = async () => {
    child = await spawn(directory, inside);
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

async function spawn(directory: string, inside: readonly string[]): Promise<Deno.ChildProcess> {
  const containerd = requireTool(TOOLS.containerd);
  // containerd searches PATH for its shim, and the shim for runc.
  const path = [dirname(containerd), dirname(requireTool(TOOLS.runc))];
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

/** Debian's configuration, which sets only paths. Each other setting has its reason. */
async function writeConfig(directory: string, socketPath: string, plugins: string): Promise<void> {
  const cri = 'plugins."io.containerd.grpc.v1.cri"';
  await Deno.mkdir(join(directory, "cni"));
  const config = `version = 2
root = "${directory}/root"
state = "${directory}/state"
[grpc]
  address = "${socketPath}"
[plugins."io.containerd.internal.v1.opt"]
  path = "${directory}/opt"
[plugins."io.containerd.nri.v1.nri"]
  socket_path = "${directory}/state/nri.sock"
[${cri}]
  # Tests have no access to a registry.
  sandbox_image = "${PAUSE_IMAGE}"
  # Negative OOM scores need CAP_SYS_RESOURCE, which root lacks in many containers.
  restrict_oom_score_adj = true
  [${cri}.registry]
    # Unset by default. The directory exists only if a test configures mirrors, which need it.
    config_path = "${hostsDirectoryOf(directory)}"
  [${cri}.cni]
    bin_dir = "${plugins}"
    conf_dir = "${directory}/cni"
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
