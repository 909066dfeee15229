/** hostPath: a file or directory of the node. */
import type { HostPathVolumeSource } from "../../api/types.ts";
import type { VolumeKind } from "./contract.ts";

export const hostPath: VolumeKind<HostPathVolumeSource> = {
  name: "hostPath",
  async setUp({ source }) {
    await prepare(source);
    return source.path;
  },
};

async function prepare({ path, type = "" }: { path: string; type?: string }): Promise<void> {
  if (type === "DirectoryOrCreate") await Deno.mkdir(path, { recursive: true, mode: 0o755 });
  if (type === "FileOrCreate") (await Deno.open(path, { create: true, write: true })).close();
  if (type === "") return;
  const info = await Deno.stat(path);
  const fits = type.startsWith("Directory")
    ? info.isDirectory
    : type.startsWith("File")
    ? info.isFile
    : type === "Socket"
    ? info.isSocket
    : type === "CharDevice"
    ? info.isCharDevice
    : info.isBlockDevice;
  if (!fits) throw new Error(`hostPath type check failed: ${path} is not of type ${type}`);
}
