/** Tests of installed agents that start while no server runs. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { DRILL_NEEDS } from "../../../machine/network_drill/drill.ts";
import { MACHINES, NODES, Site } from "../../../machine/network_drill/site.ts";
import { InstalledCluster } from "../../../machine/upgrade/installed_cluster.ts";
import { systemTest } from "../../../system/tools.ts";
import { untilPasses } from "../../../until.ts";

const KILL = "systemctl kill --signal=KILL --kill-who=main balsa-agent; systemctl stop balsa-agent";
const START = "systemctl start --no-block balsa-agent";

/** @returns the only node with the pool's address, whose lifetime it has just extended */
async function holderOf(cluster: InstalledCluster): Promise<string> {
  const shown = await Promise.all(NODES.map((name) => cluster.on(name).ok("ip -o address")));
  const lifetimes = shown.map((text) => Number(/\.80\/32 .*valid_lft (\d+)/.exec(text)?.[1] ?? 0));
  assert.deepEqual(lifetimes.filter(Boolean).map((seconds) => seconds > 110), [true]);
  return NODES[lifetimes.findIndex(Boolean)];
}

systemTest(
  "agents that start without a server keep isolation, tables and the load balancer's address",
  DRILL_NEEDS,
  (t) =>
    InstalledCluster.with(MACHINES, async (cluster) => {
      const site = new Site(cluster, { family: 4 });
      await site.start();
      const step = async (name: string, allowed: RegExp, cause: () => Promise<unknown>) =>
        assert(
          await t.step(name, async () => {
            const startMillis = Date.now();
            await cause();
            await site.flows.work();
            const attempts = site.flows.since(startMillis);
            assert.deepEqual(attempts.filter(({ outcome }) => !allowed.test(outcome)), []);
          }),
        );
      const first = await holderOf(cluster);
      await step("the holder keeps its address", /ok/, async () => {
        await cluster.first.ok("systemctl stop balsa-server");
        await site.onNodes(`${KILL}; ${START}`);
        // Longer than one attempt to reach a server.
        await sleep(20_000);
        assert.equal(await holderOf(cluster), first);
        await site.onNodes("test $(systemctl show --value -p NRestarts balsa-agent) = 0");
      });
      await step("the tables return", /ok|failed/, () => site.onNodes("nft flush ruleset"));
      await step("an unplugged holder is replaced", /ok|failed/, async () => {
        await cluster.machines.setLink(first, "down");
        await untilPasses(async () => assert.notEqual(await holderOf(cluster), first), 500);
        await cluster.machines.setLink(first, "up");
      });
      await step("the server's return interrupts nothing", /ok/, async () => {
        const second = await holderOf(cluster);
        await cluster.first.ok("systemctl start balsa-server");
        await site.onNodes("systemctl start balsa-agent");
        await site.flows.work();
        assert.equal(await holderOf(cluster), second);
      });
      await t.step("an agent that finds no tables closes its isolated pods", async () => {
        await cluster.first.ok("systemctl stop balsa-server");
        await cluster.on("b").ok(`${KILL}; nft flush ruleset`);
        await site.flows.shows(/^denied .*: db-b/);
        await cluster.on("b").ok(START);
        await site.flows.work(/^denied/);
      });
    }),
);
