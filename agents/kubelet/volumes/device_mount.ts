/**
 * Mounts the block device of a `local` volume with volumeMode Filesystem. Each pod has its own
 * mount; the kernel shares the file system between them.
 * Source: pkg/volume/local, and SafeFormatAndMount of mount-utils (v1.36).
 */
import { dirname } from "node:path";
import type { PersistentVolume } from "../../api/types.ts";
import { KeyedQueue } from "../keyed_queue.ts";
import { mustRun, runProgram } from "../../machine/program.ts";

/** Source: blkid(8). It also exits with this code if it can't read the device, and then says so. */
const NO_SIGNATURE = 2;

/** Two pods must not both find a device empty. */
const devices = new KeyedQueue();

/**
 * Does nothing if the target is mounted. Formats only a device without any signature, such as that of a file system or
 * a partition table.
 * Errors: rejects with the output of blkid, mkfs or mount.
 */
export function mountDevice(
  device: string,
  target: string,
  { spec }: PersistentVolume,
  isReadOnly: boolean,
): Promise<void> {
  return devices.run(device, async () => {
    await Deno.mkdir(target, { recursive: true, mode: 0o750 });
    if ((await Deno.stat(target)).dev !== (await Deno.stat(dirname(target))).dev) return;
    const type = spec.local?.fsType || undefined;
    if (!/^\w*$/.test(type ?? "")) throw new Error(`fsType "${type}" is not a file system type`);
    const { code, stderr, success } = await runProgram(["blkid", "--probe", device]);
    if (code === NO_SIGNATURE && stderr === "") {
      if (isReadOnly) throw new Error(`${device} has no file system, and its claim is read-only`);
      await mustRun([`mkfs.${type ?? "ext4"}`, device]);
    } else if (!success) throw new Error(`failed to identify the contents of ${device}: ${stderr}`);
    const options = ["defaults", ...spec.mountOptions ?? []].join(",");
    await mustRun(["mount", "-t", type ?? "auto", "-o", options, device, target]);
  });
}
