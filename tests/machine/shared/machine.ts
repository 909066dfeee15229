/**
 * A machine with systemd that has Debian's containerd, Docker, podman, ufw and firewalld at their
 * usual paths, each with the configuration of its package. Its gateway does not exist.
 */
import { dirname, join } from "node:path";
import { findHierarchy } from "../../../agents/kubelet/cgroups/hierarchy.ts";
import { untilPasses } from "../../until.ts";
import { run } from "../../system/runtime/directory.ts";
import { makeTestImages, writeImages } from "../../system/runtime/image.ts";
import { type Machines, NETWORK } from "../../system/servers/machines.ts";
import { requireTool, type Tool } from "../../system/tools.ts";
import { SystemdMachine } from "../upgrade/systemd_machine.ts";

export const PACKAGES = ["ufw", "firewalld", "dockerd", "podman", "containerd-1.7"] as const;
export const GATEWAY = `${NETWORK}.254`;
/** The published ports of Docker's and podman's container. */
export const CONTAINER_PORTS = [8081, 8082] as const;
export const PODMAN = "podman --cgroup-manager=cgroupfs --events-backend=none --runtime=runc";

/** podman's defaults need CAP_SYS_RESOURCE, which root lacks in many containers. */
const LIMITS = "--ulimit nofile=1024:1024 --ulimit nproc=1024:1024";

/** firewalld's package links this file for polkit. */
const POLICY = "org.fedoraproject.FirewallD1";

/** @returns the directory into which a tool's packages were unpacked */
export function packageRoot(tool: Tool): string {
  return dirname(dirname(dirname(Deno.realPathSync(requireTool(tool)))));
}

/** The interface with the default route is not the first one. */
function network(address: string): string {
  return `ip -batch - <<END
addr flush dev eth0
link add first0 type bridge
addr add 198.51.100.1/24 dev first0
link set first0 up
link add lan0 type bridge
link set eth0 master lan0
addr add ${address}/24 dev lan0
link set lan0 up
route add default via ${GATEWAY}
END
rm /etc/resolv.conf; echo nameserver ${GATEWAY} > /etc/resolv.conf`;
}

/**
 * Does the packages' own setup. containerd gets upstream's directory of plugins, as in Ubuntu, and
 * the setting for a root without CAP_SYS_RESOURCE.
 */
const CONFIGURE = `cp -L /usr/share/ufw/*.rules /usr/share/ufw/ufw.conf /etc/ufw
sed -i 's,/usr/lib/cni,/opt/cni/bin,; /grpc.v1.cri"]$/a restrict_oom_score_adj = true' \\
  /etc/containerd/config.toml
unit() { printf '[Service]\\nType=%s\\nKillMode=process\\nExecStart=%s\\n' $2 "$3" > /etc/systemd/system/$1.service; }
# Docker drops forwarded packets only if it enables forwarding, which a namespace inherits.
echo 0 > /proc/sys/net/ipv4/ip_forward
mkdir -p /run/dbus /run/lock /var/lib/balsa-images
unit containerd notify 'containerd --log-level=error'
unit docker notify 'dockerd --log-level=error --containerd=/run/containerd/containerd.sock'
unit bus simple 'dbus-daemon --system --nofork --nopidfile'
unit firewalld simple 'firewalld --nofork --nopid'
systemctl daemon-reload`;

export function bootShared(machines: Machines, name: string): Promise<SystemdMachine> {
  const roots = PACKAGES.map(packageRoot);
  const mounts = `actions="$home/usr/share/polkit-1/actions"; mkdir -p "$actions"
ln -s ${POLICY}.server.policy.choice "$actions/${POLICY}.policy"
mount -t overlay -o "lowerdir=$home/usr:${roots.join("/usr:")}/usr:/usr" none /usr
for path in /var/lib /var/log; do mkdir -p "$home$path"; mount --bind "$home$path" $path; done
mkdir -p "$home/upper/etc"
for root in ${roots.join(" ")}; do cp -r $root/etc/. "$home/upper/etc"; done`;
  return SystemdMachine.boot(machines, name, mounts);
}

/** Starts a web server in Docker and in podman, and provides the images of pods in a compressed file. */
export async function startPrograms(machine: SystemdMachine, address: string): Promise<void> {
  await machine.ok(`${network(address)}\n${CONFIGURE}\nsystemctl start containerd`);
  const [image, pause] = await makeTestImages(machine.directory);
  // Each version of containerd has its own sandbox image.
  const dumps = await machine.ok(
    `containerd config dump; ${requireTool("containerd-2.1")} config default`,
  );
  const names = Array.from(
    dumps.matchAll(/sandbox(?:_image)? = ["'](.+)["']/g),
    ([, name]) => name,
  );
  const layout = await writeImages(machine.directory, [
    image,
    ...names.map((name) => ({ ...pause, name })),
  ]);
  const archive = join(machine.directory, "var/lib/balsa-images/images.tar.gz");
  await run("tar", ["-C", layout, "-czf", archive, "."]);
  const serve = (text: string) => `sh -c 'echo ${text} > /tmp/index.html; exec httpd -f -h /tmp'`;
  const [docker, podman] = CONTAINER_PORTS;
  await machine.ok(`systemctl start docker
tar -C ${image.layers[0]} -c . | docker import - box
docker run --detach --name web --publish ${docker}:80 box ${serve("docker")}
${PODMAN} run --detach --name web --publish ${podman}:80 ${LIMITS} \\
  --rootfs ${image.layers[0]} /bin/${serve("podman")}`);
}

export async function startFirewalld(machine: SystemdMachine): Promise<void> {
  await machine.ok("systemctl start bus");
  await untilPasses(() => machine.ok("test -S /run/dbus/system_bus_socket"));
  await machine.ok("systemctl start firewalld");
  await untilPasses(() => machine.ok("nft list chain inet firewalld filter_INPUT_ZONES"), 500);
}

/** Containers are not in the machine's cgroups, so its stop would leave them running. */
export async function stopContainers(machine: SystemdMachine): Promise<void> {
  await machine.try(`set +e
systemctl kill --signal=KILL balsa-agent; systemctl stop balsa-agent
${PODMAN} rm --force --time 0 web
docker rm --force web
for id in $(ctr -n k8s.io tasks list -q); do ctr -n k8s.io tasks delete --force $id; done`);
}

/** Looks like another kubelet's pod, so that `teardown` leaves the parent cgroups of other tests. */
export async function holdCgroups(cleanup: AsyncDisposableStack): Promise<void> {
  const path = join((await findHierarchy())!.directories.cpu, `kubepods/test-${Deno.pid}`);
  await Deno.mkdir(path, { recursive: true });
  cleanup.defer(() => Deno.remove(path));
}
