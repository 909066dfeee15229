/** Writes and removes a node's files in containerd's directory of registries. */
import { join } from "node:path";
import { namesIn } from "../../volumes/remove_tree.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import type { FoundRuntime } from "../../runtime_port.ts";
import { IMAGES_PLUGIN, readContainerdImages } from "./containerd_config.ts";

const FILE = "hosts.toml";
const USUAL = "/etc/containerd/certs.d";

/**
 * Replaces the files that this node has written before.
 * @param files by registry
 * @param root the kubelet's directory, which identifies the node
 * @returns the directory; null if the runtime has none
 * Errors: rejects with StartupError if the runtime would not read them, or a file is the user's.
 */
export async function replaceHostsFiles(
  files: ReadonlyMap<string, string>,
  found: FoundRuntime,
  root: string,
): Promise<string | null> {
  const directory = await hostsDirectoryFor(files, found);
  if (directory === null) return null;
  const mark = `# Written by the node of ${root}, from --private-registry.\n`;
  for (const name of await namesIn(directory)) {
    const path = join(directory, name, FILE);
    const text = await Deno.readTextFile(path).catch(() => null);
    if (text?.startsWith(mark) && !files.has(name)) {
      await Deno.remove(path);
      // Only if it contains no other files.
      await Deno.remove(join(directory, name)).catch(() => {});
    } else if (text?.startsWith(mark) === false && files.has(name)) {
      throw new StartupError(
        `${path} also configures a registry of --private-registry`,
        "remove one of them",
      );
    }
  }
  for (const [name, text] of files) {
    await Deno.mkdir(join(directory, name), { recursive: true });
    await Deno.writeTextFile(join(directory, name, FILE), mark + text);
  }
  return directory;
}

/**
 * @returns null if the runtime has none
 * Errors: rejects with StartupError if it has none, but there are files.
 */
export async function hostsDirectoryFor(
  files: ReadonlyMap<string, string>,
  { identity, path, runtime }: FoundRuntime,
): Promise<string | null> {
  const isContainerd = identity.name === "containerd";
  const reported = isContainerd ? await runtime.hostsDirectories?.() ?? null : "";
  if (reported === null) return await directoryOfContainerd2(files, path);
  if (reported !== "") return reported.split(":")[0];
  if (files.size === 0) return null;
  if (!isContainerd) {
    throw new StartupError(
      `the mirrors and TLS settings of --private-registry need containerd or CRI-O, not ${identity.name}`,
      "move them to that runtime's configuration",
    );
  }
  throw new StartupError(
    "the mirrors and TLS settings of --private-registry need containerd with a directory of hosts",
    `in /etc/containerd/config.toml, set config_path = "${USUAL}" under ` +
      '[plugins."io.containerd.grpc.v1.cri".registry], and restart containerd',
  );
}

async function directoryOfContainerd2(
  files: ReadonlyMap<string, string>,
  socket: string,
): Promise<string> {
  if (files.size === 0) {
    const found = await readContainerdImages(socket).catch(() => null);
    return found?.hostsDirectories.split(":")[0] || USUAL;
  }
  const { hostsDirectories, pullsLocally } = await readContainerdImages(socket);
  const [first, ...others] = hostsDirectories.split(":");
  if (first !== "" && (pullsLocally || others.length === 0)) return first;
  throw new StartupError(
    `containerd would ignore the mirrors and TLS settings of --private-registry: its config_path ` +
      `is "${hostsDirectories}", not one directory`,
    `in /etc/containerd/config.toml, set config_path = "${USUAL}" under ` +
      `[${IMAGES_PLUGIN}.registry], or under [plugins."io.containerd.grpc.v1.cri".registry] if the ` +
      "file has version = 2, and restart containerd",
  );
}
