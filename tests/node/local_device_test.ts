/** Tests of a local volume on a block device. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { mountDevice } from "../../agents/kubelet/volumes/device_mount.ts";
import { partsDirectory, unmountParts } from "../../agents/kubelet/volumes/sub_path.ts";
import { run } from "../system/runtime/directory.ts";
import { requireTool, systemTest } from "../system/tools.ts";

systemTest("an empty device is formatted once, and keeps its files between pods", [
  "root",
  "losetup",
  "mke2fs",
], async () => {
  await using stack = new AsyncDisposableStack();
  const root = stack.adopt(await Deno.makeTempDir(), (it) => Deno.remove(it, { recursive: true }));
  await Deno.writeFile(join(root, "disk"), new Uint8Array(4 * 2 ** 20));
  const device = (await run(requireTool("losetup"), ["--find", "--show", join(root, "disk")]))
    .trim();
  stack.defer(async () => void await run(requireTool("losetup"), ["--detach", device]));
  const mount = async (pod: string, isReadOnly = false, fsType?: string) => {
    const target = join(partsDirectory(join(root, pod)), "v/_device/0");
    stack.defer(() => unmountParts(join(root, pod)));
    await mountDevice(
      device,
      target,
      { metadata: {}, spec: { local: { path: device, fsType } } },
      isReadOnly,
    );
    return join(target, "file");
  };
  await assert.rejects(mount("a", true), /has no file system/);
  const [first, second] = await Promise.all([mount("a"), mount("b"), mount("a")]);
  await Deno.writeTextFile(first, "kept");
  assert.equal(await Deno.readTextFile(second), "kept");
  for (const pod of ["a", "b"]) await unmountParts(join(root, pod));
  await assert.rejects(mount("c", false, "xfs"), /mount/);
  assert.equal(await Deno.readTextFile(await mount("c", true)), "kept");
});
