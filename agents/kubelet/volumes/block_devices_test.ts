/** Tests of volumes as block devices. */
import assert from "node:assert/strict";
import { pod } from "../../../tests/fakes/pod_fixtures.ts";
import { capabilityOf, givesToGroup, persistentVolume } from "../csi/mount_request.ts";
import { blockDevicesOf, checkVolumeMode, localDevice } from "./block_devices.ts";

const volumes = new Map([["data", "/dev/disk/by-id/a"], ["old", "/dev/b"]]);
const wants = (...names: string[]) => ({
  name: "c",
  volumeDevices: names.map((name) => ({ name, devicePath: `/dev/${name}` })),
});

Deno.test("a container gets its block devices, and those of read-only claims without write permission", () => {
  const { devices } = blockDevicesOf(wants("data", "old"), volumes, new Set(["old"]));
  assert.deepEqual(devices, [
    { containerPath: "/dev/data", hostPath: "/dev/disk/by-id/a", permissions: "mrw" },
    { containerPath: "/dev/old", hostPath: "/dev/b", permissions: "r" },
  ]);
  assert.deepEqual(blockDevicesOf({ name: "c" }, volumes, new Set()).devices, []);
  assert.throws(() => blockDevicesOf(wants("none"), volumes, new Set()), /"none" is not declared/);
});

const mounts = { name: "m", volumeMounts: [{ name: "data", mountPath: "/data" }] };
const MODES: [string, object, "Block" | "Filesystem", RegExp | null][] = [
  ["block volume as a device", { containers: [wants("data")] }, "Block", null],
  ["file system as a mount", { containers: [mounts] }, "Filesystem", null],
  ["nothing", { containers: [{ name: "c" }] }, "Block", null],
  [
    "block volume as a mount",
    { containers: [mounts] },
    "Block",
    /volumeMode Block.*volumeMounts.* m$/,
  ],
  [
    "file system as a device",
    { initContainers: [wants("data")], containers: [mounts] },
    "Filesystem",
    /volumeMode Filesystem.*volumeDevices of container c$/,
  ],
];

for (const [what, spec, volumeMode, expected] of MODES) {
  Deno.test(`volume modes of a pod: ${what}`, () => {
    const check = () => checkVolumeMode(pod(spec), "data", { metadata: {}, spec: { volumeMode } });
    if (expected === null) check();
    else assert.throws(check, expected);
  });
}

Deno.test("a local block volume that is not a device, or of another type, is rejected", async () => {
  const deviceOf = (spec: object) => localDevice({ metadata: {}, spec });
  await assert.rejects(deviceOf({ local: { path: "/" } }), /\/ is not a block device/);
  await assert.rejects(deviceOf({ hostPath: { path: "/dev/sda" } }), /those of local and csi/);
});

Deno.test("a CSI driver is called for a block device, without fsGroup", () => {
  const csi = { driver: "d", volumeHandle: "h", fsType: "ext4" };
  const volume = persistentVolume({ metadata: {}, spec: { csi, volumeMode: "Block" } }, false);
  const capability = capabilityOf(volume, new Set(), 7);
  assert.deepEqual(capability, { block: {}, accessMode: { mode: 1 } });
  assert.equal(givesToGroup(volume, "File"), false);
});
