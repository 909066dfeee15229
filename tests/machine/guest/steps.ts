/**
 * Tests the release archive on Debian 13 in QEMU: with systemd, version 2 of control groups and a
 * registry. It runs with Debian's containerd, and also with CRI-O if that is on PATH.
 */
import assert from "node:assert/strict";
import * as checks from "./checks.ts";
import { prepareGuest } from "./images.ts";
import { API_PORT, checkServices, type GuestCluster, installCluster } from "./install.ts";
import type { Guest } from "./machine.ts";
import { checkPlainUp } from "./plain_up.ts";
import { checkTeardown, readState } from "./removal.ts";
import { checkBoot, checkUpgrade } from "./restarts.ts";
import { CONTAINERD, CRIO } from "./runtimes.ts";
import { GUEST_NEEDS, withGuest } from "./with_guest.ts";
import { NODE_PORT } from "./workload.ts";
import { systemTest, toolPath } from "../../system/tools.ts";

type Extent = "installation" | "installation, restarts and removal";

/** In this order, on one machine. */
const STEPS: Readonly<Record<string, (cluster: GuestCluster) => Promise<void>>> = {
  "a Deployment with a pulled image, a Secret, a claim, a Service and an Ingress serves": async (
    cluster,
  ) => {
    await checks.fillClaim(cluster);
    await checks.checkServes(cluster);
  },
  "the services report that they are ready, and no token is left": checkServices,
  "Secrets and service account tokens are not on the node's disk": checks.checkSecretsInMemory,
  "Secret, ConfigMap, downward API and projected volumes are read-only":
    checks.checkReadOnlyVolumes,
  "an OOM kill ends the whole container, and containers get no swap": checks.checkOomKill,
};

/** They continue `STEPS`. Without KVM they take most of the time. */
const LATER_STEPS: typeof STEPS = {
  "the kernel would kill a Guaranteed pod before the server and the agent": checks.checkOomOrder,
  "after a reboot, a StatefulSet has its data, no finished container runs, and no count falls": (
    cluster,
  ) => checkBoot(cluster, () => cluster.guest.reboot()),
  "the Deployment serves again after the reboot": checks.checkServes,
  "a power cut under writes loses no acknowledged write, no data and no restart count": (cluster) =>
    checkBoot(cluster, () => checks.checkPowerCut(cluster)),
  "the Deployment serves again after the power cut, with its Secrets in memory": async (
    cluster,
  ) => {
    await checks.checkServes(cluster);
    await checks.checkSecretsInMemory(cluster);
  },
};

async function runSteps(t: Deno.TestContext, guest: Guest, extent: Extent): Promise<void> {
  // A step needs the state that the earlier ones leave.
  const step = async (name: string, run: () => Promise<void>) =>
    assert(await t.step(name, run), `failed: ${name}`);
  let before: readonly string[];
  await step("the machine boots with version 2 of control groups", async () => {
    await guest.powerOn();
    assert.equal(await guest.shell("stat --file-system --format %T /sys/fs/cgroup"), "cgroup2fs\n");
    await prepareGuest(guest);
    before = await readState(guest);
  });
  let cluster: GuestCluster;
  await step("the guide's three commands install a cluster from the archive", async () => {
    cluster = await installCluster(guest);
  });
  for (const [name, check] of Object.entries(STEPS)) await step(name, () => check(cluster));
  if (extent === "installation") return;
  for (const [name, check] of Object.entries(LATER_STEPS)) await step(name, () => check(cluster));
  if (guest.runtime.isUpgraded) {
    await step("balsa upgrade restarts no container, and the Deployment serves", async () => {
      await checkUpgrade(cluster);
      await checks.checkServes(cluster);
    });
  }
  await step("balsa teardown leaves the machine as it was", () => checkTeardown(cluster, before));
  await step("a plain balsa up serves the API to its pods only", () => checkPlainUp(guest));
}

/** Declares one test per runtime. */
export function testDebian(extent: Extent): void {
  for (const runtime of toolPath("crio") === null ? [CONTAINERD] : [CONTAINERD, CRIO]) {
    const name = `the release archive runs a web application on Debian 13 with ${runtime.name}`;
    const ports = [API_PORT, checks.INGRESS_PORT, NODE_PORT];
    systemTest(
      `${name}: ${extent}`,
      GUEST_NEEDS,
      (t) => withGuest({ ports, runtime }, (guest) => runSteps(t, guest, extent)),
    );
  }
}
