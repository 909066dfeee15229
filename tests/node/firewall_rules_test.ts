/** Tests of Balsa's chains against the real iptables and ip6tables. */
import assert from "node:assert/strict";
import {
  planIptables,
  planIptablesRemoval,
  type PodTraffic,
} from "../../agents/addons/network/firewall/plan_iptables.ts";
import { mustRun } from "../../agents/machine/program.ts";
import { Machines } from "../system/servers/machines.ts";
import { systemTest } from "../system/tools.ts";

const TRAFFIC: PodTraffic = {
  ranges: ["10.42.0.0/24", "fd00:42::/64"],
  routes: [
    { family: 4, to: "10.42.1.0/24", via: "192.0.2.2", device: null },
    { family: 6, to: "fd00:42:0:1::/64", via: "2001:db8::2", device: null },
  ],
};

systemTest(
  "the chains are written once, and removed without a trace",
  ["root", "ip", "iptables"],
  () =>
    Machines.with(["one"], async (machines) => {
      for (const [family, program] of [[4, "iptables"], [6, "ip6tables"]] as const) {
        const list = () => machines.run("one", program, "-S");
        const restore = (commands: string | null) =>
          mustRun([...machines.inside("one"), `${program}-restore`, "--noflush"], commands!);
        await restore(
          "*filter\n-P FORWARD DROP\n-A INPUT -i lo -j ACCEPT\n-A INPUT -j REJECT\nCOMMIT\n",
        );
        const before = await list();
        await restore(planIptables(before, family, TRAFFIC));
        const after = await list();
        assert.match(after, /-i lo -j ACCEPT\n-A INPUT -j BALSA-INPUT\n-A INPUT -j REJECT/);
        assert.equal(planIptables(after, family, TRAFFIC), null);
        await restore(planIptablesRemoval(after));
        assert.equal(await list(), before);
      }
    }),
);

systemTest(
  "pods pass a default in a chain that both hooks call, and nftables keeps node ports closed",
  ["root", "ip", "iptables", "nft"],
  () =>
    Machines.with(["one"], async (machines) => {
      const host = import.meta.resolve("../../agents/addons/network/firewall/host.ts");
      const program = `import * as host from "${host}";
        const keep = () => host.firewallKeeper()({ ranges: ["10.42.0.0/24"], routes: [] });
        await keep();
        console.log(JSON.stringify([await keep(), (await host.readFirewalls()).chains]));`;
      const keep = async () =>
        JSON.parse(await machines.run("one", Deno.execPath(), "eval", program));
      const list = () => machines.run("one", "iptables", "-S");
      await machines.run("one", "iptables", "-P", "FORWARD", "DROP");
      assert.deepEqual(await keep(), [[], []]);
      assert.match(await list(), /DNAT/);
      const chain = "chain input { type filter hook input priority 0; iif lo accept; reject; }";
      await machines.run("one", "nft", `table inet own { ${chain}; }`);
      const own = { name: "inet own input", hook: "input", knowsPods: false };
      assert.deepEqual(await keep(), [[], [own]]);
      assert.doesNotMatch(await list(), /DNAT/);
      const rules = "-N MY\n-A INPUT -j MY\n-A FORWARD -j MY\n-A MY -s 10.42.0.9 -j DROP\n" +
        '-A MY -m comment --comment "all others" -j REJECT';
      const restore = [...machines.inside("one"), "iptables-restore", "--noflush"];
      await mustRun(restore, `*filter\n${rules}\nCOMMIT\n`);
      assert.deepEqual((await keep())[0], []);
      assert.match(await list(), /32 -j DROP\n(-A MY -j BALSA-\w+\n){2}-A MY -m comment/);
      await mustRun(restore, planIptablesRemoval(await list())!);
      assert.doesNotMatch(await list(), /BALSA/);
    }),
);
