/** Tests of the kernel settings that a node changes. */
import assert from "node:assert/strict";
import type { Finished } from "../../machine/program.ts";
import { kernelSettings } from "./kernel_settings.ts";
import type { Family } from "./plan_pod_network.ts";

const done = (stdout: string, stderr = ""): Finished => {
  return { success: stderr === "", code: stderr === "" ? 0 : 1, stdout, stderr };
};

/** A kernel with these settings, as ip, modprobe and sysctl show it. */
class FakeKernel {
  readonly settings: Map<string, string>;
  readonly interfaces: readonly string[];
  readonly written: string[] = [];

  constructor(settings: Readonly<Record<string, string>>, interfaces: readonly string[] = []) {
    this.settings = new Map(Object.entries(settings));
    this.interfaces = interfaces;
  }

  run = ([program, ...args]: readonly string[]): Promise<Finished> => {
    if (program === "ip") {
      return Promise.resolve(done(JSON.stringify(this.interfaces.map((ifname) => ({ ifname })))));
    }
    if (program === "modprobe") {
      return Promise.resolve(done("", "modprobe: FATAL: Module br_netfilter not found"));
    }
    if (args[0] === "-qw") {
      for (const one of args.slice(1)) this.settings.set(...one.split("=") as [string, string]);
      this.written.push(...args.slice(1));
      return Promise.resolve(done(""));
    }
    const lines = args.flatMap((name) => {
      const value = this.settings.get(name);
      const shown = name.replace(/[./]/g, (one) => one === "." ? "/" : ".");
      return value === undefined ? [] : [`${shown} = ${value}`];
    });
    return Promise.resolve(done(lines.join("\n")));
  };
}

const BRIDGES = {
  "net/bridge/bridge-nf-call-iptables": "0",
  "net/bridge/bridge-nf-call-ip6tables": "0",
};
const IPV6 = {
  "net/ipv6/conf/all/forwarding": "0",
  "net/ipv6/conf/eth0/accept_ra": "1",
  "net/ipv6/conf/eth0/forwarding": "0",
  "net/ipv6/conf/eth1.5/accept_ra": "1",
  "net/ipv6/conf/eth1.5/forwarding": "0",
  "net/ipv6/conf/eth2/accept_ra": "0",
  "net/ipv6/conf/eth2/forwarding": "0",
  "net/ipv6/conf/docker0/accept_ra": "1",
  "net/ipv6/conf/docker0/forwarding": "1",
};

const CASES: readonly {
  readonly name: string;
  readonly settings: Readonly<Record<string, string>>;
  readonly families: readonly Family[];
  readonly written: readonly string[];
}[] = [
  {
    name: "IPv4 only",
    settings: { "net/ipv4/ip_forward": "0", ...BRIDGES, ...IPV6 },
    families: [4],
    written: ["net/ipv4/ip_forward=1", "net/bridge/bridge-nf-call-iptables=1"],
  },
  {
    name: "nothing, where all is right",
    settings: { "net/ipv4/ip_forward": "1", "net/bridge/bridge-nf-call-iptables": "1" },
    families: [4],
    written: [],
  },
  {
    name: "IPv6: interfaces that take router advertisements go on taking them",
    settings: { ...BRIDGES, ...IPV6 },
    families: [6],
    written: [
      "net/ipv6/conf/eth0/accept_ra=2",
      "net/ipv6/conf/eth1.5/accept_ra=2",
      "net/ipv6/conf/all/forwarding=1",
      "net/bridge/bridge-nf-call-ip6tables=1",
    ],
  },
];

for (const { name, settings, families, written } of CASES) {
  Deno.test(`settings of the kernel: ${name}`, async () => {
    const kernel = new FakeKernel(settings, ["lo", "eth0", "eth1.5", "eth2", "docker0"]);
    await kernelSettings(kernel.run).allowForwarding(families);
    assert.deepEqual(kernel.written, written);
  });
}

Deno.test("settings that another program reset are restored and named", async () => {
  const all = { "net/ipv4/ip_forward": "1", ...BRIDGES, ...IPV6 };
  const kernel = new FakeKernel(all, ["eth1.5"]);
  const settings = kernelSettings(kernel.run);
  await settings.allowForwarding([4, 6]);
  assert.deepEqual(await settings.allowForwarding([4, 6]), []);
  kernel.settings.set("net/ipv4/ip_forward", "0");
  kernel.settings.set("net/ipv6/conf/eth1.5/accept_ra", "1");
  kernel.settings.set("net/bridge/bridge-nf-call-iptables", "0");
  assert.deepEqual(await settings.allowForwarding([4, 6]), [
    "net.ipv6.conf.eth1/5.accept_ra",
    "net.ipv4.ip_forward",
    "net.bridge.bridge-nf-call-iptables",
  ]);
});

Deno.test("a missing br_netfilter is reported with modprobe's reason; packets are forwarded", async () => {
  const kernel = new FakeKernel({ "net/ipv4/ip_forward": "0" });
  await assert.rejects(kernelSettings(kernel.run).allowForwarding([4]), {
    message: "no kernel module br_netfilter: modprobe: FATAL: Module br_netfilter not found; " +
      "load it with `modprobe br_netfilter`, or Services and network policies fail between pods " +
      "of this node",
  });
  assert.deepEqual(kernel.written, ["net/ipv4/ip_forward=1"]);
});
