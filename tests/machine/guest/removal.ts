/** Checks that `balsa teardown` leaves the guest as it was before the installation. */
import assert from "node:assert/strict";
import { LOGIND_DIRECTORY, MARK } from "../../../agents/kubelet/shutdown/logind.ts";
import type { GuestCluster } from "./install.ts";
import type { Guest } from "./machine.ts";
import { USE_CACHE } from "./payload.ts";

/** Services that have exited are left out: they differ between the first boot and later ones. */
const STATE =
  `systemctl list-units --plain --no-legend --state=running,failed,mounted | cut -d' ' -f1
systemctl list-units --plain --no-legend --type=slice | cut -d' ' -f1
findmnt --raw --noheadings --output TARGET
find /sys/fs/cgroup -type d
nft list ruleset
ls /sys/class/net
ip route
find /etc/systemd /etc/cni /opt/cni /usr/local/bin ! -type d 2>/dev/null || true
find /etc/containers -name '*balsa*'
ls -d /etc/balsa /var/lib/kubelet /var/log/pods /var/log/containers 2>/dev/null || true`;

/** @returns lines that describe the units, mounts, cgroups, rules, network and containers */
export async function readState(guest: Guest): Promise<readonly string[]> {
  return (await guest.shell(`${STATE}\n${guest.runtime.listContainers}`)).split("\n").sort();
}

export async function checkTeardown(
  { guest, kubectl }: GuestCluster,
  before: readonly string[],
): Promise<void> {
  const uid = await guest.eventually(() =>
    kubectl.ok(
      "get pods -l app=web --field-selector status.phase=Running -o jsonpath={.items[0].metadata.uid}",
    )
  );
  // The pod's slice with the cgroup driver `systemd`, and the file of --shutdown-grace-period.
  await guest.shell(
    `systemctl start kubepods-besteffort-pod${uid.replaceAll("-", "_")}.slice
mkdir -p ${LOGIND_DIRECTORY}; cat > ${LOGIND_DIRECTORY}/99-kubelet.conf
! mountpoint -q /mnt || umount /mnt`,
    MARK,
  );
  const running = (await readState(guest)).join("\n");
  for (
    const part of [
      guest.runtime.hostPorts,
      "kubepods.slice",
      guest.runtime.podCgroups,
      "99-kubelet.conf",
    ]
  ) {
    assert(running.includes(part), `${part} is not in\n${running}`);
  }
  const printed = await guest.shell(`${USE_CACHE}\nbalsa teardown`);
  assert.match(printed, /^kept \/var\/lib\/balsa: the cluster's data/m);
  assert.match(printed, /^kept \/var\/lib\/balsa-agent: /m);
  await guest.shell("ls /var/lib/balsa/store /var/lib/balsa-agent/volumes/*");
  const after = await readState(guest);
  assert.deepEqual(
    {
      added: after.filter((line) => !before.includes(line)),
      removed: before.filter((line) => !after.includes(line)),
    },
    { added: [], removed: [] },
  );
  // The link to the command is removed; after an upgrade there are two releases.
  const left = `${USE_CACHE}
$(ls /opt/balsa-*/bin/balsa | tail -n 1) teardown --delete-data >&2
ls /var/lib`;
  assert.doesNotMatch(await guest.shell(left), /^(balsa|balsa-agent|balsa-plugin.*|kubelet)$/m);
}
