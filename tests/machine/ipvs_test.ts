/**
 * Tests of IPVS in a real kernel. This machine's kernel may lack IPVS, so another one runs as a
 * program (User-Mode Linux), with read access to this machine's files and its own network.
 */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { openIpvs, SCHEDULERS } from "../../agents/kube_proxy/ipvs/mod.ts";
import { projectRoot } from "../source_tree.ts";
import { run } from "../system/cluster.ts";
import { requireTool, systemTest } from "../system/tools.ts";

/** In the order in which they need each other. */
const MODULES = [
  "lib/crc-ccitt",
  "net/ipv6/ipv6",
  "net/ipv4/netfilter/nf_defrag_ipv4",
  "net/ipv6/netfilter/nf_defrag_ipv6",
  "net/netfilter/nf_conntrack",
  "net/netfilter/ipvs/ip_vs",
  ...SCHEDULERS.map((name) => `net/netfilter/ipvs/ip_vs_${name}`),
];

/** The first program of that kernel. */
function firstProgram(modules: string): string {
  const program = join(projectRoot(), "tests/machine/ipvs_program.ts");
  return `#!/bin/sh
mount -t proc proc /proc
mount -t tmpfs tmpfs /mnt
cd ${modules}
for module in ${MODULES.join(" ")}; do busybox insmod $module.ko; done
ip link set lo up
for address in 10.96.0.1 10.0.0.2 10.0.0.3; do ip address add $address/32 dev lo; done
export HOME=/mnt DENO_DIR=/mnt TMPDIR=/mnt
${Deno.execPath()} run -A --no-check --no-lock ${program}
busybox poweroff -f
`;
}

systemTest(
  "services, destinations and connections of IPVS in a real kernel",
  ["uml", "busybox"],
  async () => {
    const uml = requireTool("uml");
    const versions = join(dirname(dirname(uml)), "lib/uml/modules");
    const [{ name: version }] = [...Deno.readDirSync(versions)];
    const file = await Deno.makeTempFile({ prefix: "balsa-uml-" });
    try {
      await Deno.writeTextFile(file, firstProgram(join(versions, version, "kernel")));
      await Deno.chmod(file, 0o755);
      const { stdout, stderr } = await run(uml, [
        ...["mem=1500M", "root=/dev/root", "rootfstype=hostfs", "rootflags=/", "ro", "quiet"],
        ...[`init=${file}`, "con=null", "con0=fd:0,fd:1"],
      ]);
      const line = stdout.split("\n").find((one) => one.startsWith("{"));
      assert(line !== undefined, `${stdout}${stderr}`);
      assert.deepEqual(JSON.parse(line), {
        schedulers: [...SCHEDULERS].sort(),
        answers: ["10.0.0.2", "10.0.0.3"],
        again: "NetlinkError: the kernel rejected a netlink request: the object already exists",
        isGone: false,
        weights: [["10.0.0.2", 0], ["10.0.0.3", 1]],
        rest: ["10.0.0.3", "10.0.0.3"],
        changed: ["sh", 60, 4],
        datagrams: [5, 9],
        isDatagramGone: true,
        six: "fd00::2",
        missing: "NetlinkError: the kernel rejected a netlink request: no such object",
        left: 0,
      });
    } finally {
      await Deno.remove(file);
    }
  },
);

Deno.test("a kernel without IPVS is reported with modprobe", async () => {
  const isThere = await Deno.stat("/proc/net/ip_vs").then(() => true, () => false);
  const opened = openIpvs().then((ipvs) => ipvs.close());
  if (isThere) await opened;
  else {await assert.rejects(
      opened,
      /this kernel has no IPVS: load its module with `modprobe ip_vs`/,
    );}
});
