/**
 * Keeps flows open on every path while parts of a cluster fail. No response may come from a wrong
 * pod, no denied packet may pass, and flows may fail only for the times in the manual's table.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { MAX_AGE_MILLIS } from "../../../agents/addons/traffic/copy_age.ts";
import { projectRoot } from "../../source_tree.ts";
import { untilPasses } from "../../until.ts";
import { InstalledCluster, NEEDS } from "../upgrade/installed_cluster.ts";
import type { Attempt } from "./flows.ts";
import { MACHINES, Site, type Variant } from "./site.ts";

export const DRILL_NEEDS = [...NEEDS, "python", "conntrack"] as const;
const MANUAL = "agents/docs/workloads/interruptions.md";
const TO_WEB = /^(Service|node port|load balancer|Ingress)/;
const TRAFFIC = "'balsa-traffic-*'";

interface Event {
  /** The first cell of its row in the manual. */
  readonly name: string;
  /** The flows that can fail; absent = none. */
  readonly affects?: RegExp;
  /** Resolves when the event is over. */
  readonly cause: (site: Site, isLong: boolean) => Promise<unknown>;
}

/** Replaces a pod of `web`, and offers its address to a stranger. @returns true if that got it */
async function rollOut(site: Site, node: string): Promise<boolean> {
  const address = await site.addressOfPod(`web-${node}`);
  await Promise.all([site.run(`web-${node}2`, node), site.delete(`web-${node}`)]);
  await site.offerNext(node, address);
  return await site.runStranger(`stranger-${node}`, node) === address;
}

const EVENTS: readonly Event[] = [{
  name: "the servers stop or restart",
  async cause({ cluster }, isLong) {
    await cluster.first.ok("systemctl stop balsa-server");
    // Longer than the Lease of a load balancer's address, or than a state without an agent lasts.
    await sleep(isLong ? MAX_AGE_MILLIS + 15_000 : 6_000);
    await cluster.first.ok("systemctl start balsa-server");
  },
}, {
  name: "an agent restarts or crashes",
  async cause(site) {
    await site.onNodes("systemctl restart balsa-agent");
    await site.onNodes(`systemctl kill --signal=KILL --kill-who=main balsa-agent
      sleep 1; systemctl start balsa-agent`);
  },
}, {
  name: "the traffic service restarts",
  affects: /^(DNS|kube-dns), new/,
  async cause({ cluster }) {
    const pids = () => cluster.on("a").ok(`systemctl show --value -p MainPID ${TRAFFIC}`);
    const before = await pids();
    await cluster.on("a").ok(`systemctl restart --no-block ${TRAFFIC}`);
    await untilPasses(async () => assert.match(await pids(), new RegExp(`^(?!${before}$)\\d+$`)));
  },
}, {
  name: "the traffic service crashes",
  affects: /^(DNS|kube-dns|Ingress)/,
  cause: ({ cluster }) =>
    cluster.on("a").ok(`systemctl kill --signal=KILL --kill-who=main ${TRAFFIC}`),
}, {
  name: "a policy denies a client",
  affects: /^pod, (new|udp)/,
  async cause({ cluster, flows }) {
    const admit = (app: string) => {
      const path = "/spec/ingress/0/from/0/podSelector/matchLabels/app";
      const patch = JSON.stringify([{ op: "replace", path, value: app }]);
      return cluster.kubectl(`patch networkpolicy db --type json -p '${patch}'`);
    };
    const denials = [/^pod, new: timed out/, /^pod, udp: timed out/].map((one) => flows.shows(one));
    await Promise.all([admit("other"), ...denials]);
    await admit("client");
  },
}, {
  name: "a pod is replaced",
  affects: /^(Service|node port|load balancer), (tcp|udp)/,
  // A range of IPv6 has room to hold addresses.
  cause: async (site) => assert.equal(await rollOut(site, "c"), site.variant.family === 4),
}, {
  name: "an agent misses a rollout",
  affects: TO_WEB,
  async cause(site, isLong) {
    await site.cluster.on("a").ok("systemctl stop balsa-agent");
    const stopMillis = Date.now();
    await rollOut(site, "b");
    await site.flows.work(/^denied/);
    if (isLong) {
      const closed = await site.flows.shows(/^Ingress, new: .*refused/, 2 * MAX_AGE_MILLIS);
      assert(Math.abs(closed.startMillis - stopMillis - MAX_AGE_MILLIS) < 15_000);
    }
    await site.cluster.on("a").ok("systemctl start balsa-agent");
  },
}, {
  name: "a node registers again",
  affects: /^(Service|node port|load balancer|Ingress|kube-dns)/,
  async cause(site) {
    await site.cluster.kubectl("delete node c");
    await site.cluster.on("c").ok("systemctl restart balsa-agent");
    await site.run("web-c3", "c");
    await site.flows.shows(/^Service, new: web-c3/);
  },
}, {
  name: "a link goes down and up",
  affects: /^(?!DNS|outside)/,
  async cause({ cluster, variant }) {
    const tunnel = `balsa-${variant.settings?.["pod-network"] ?? "vxlan"}`;
    await cluster.machines.setLink("b", "down");
    await cluster.on("a").ok(`ip link set ${tunnel} down; sleep 1; ip link set ${tunnel} up`);
    await cluster.machines.setLink("b", "up");
  },
}, {
  name: "a firewall removes all tables",
  affects: /./,
  cause: (site) => site.onNodes("nft flush ruleset"),
}];

function boundMillisOf({ affects, name }: Event): number {
  const row = Deno.readTextFileSync(join(projectRoot(), MANUAL)).split("\n")
    .map((line) => line.split("|").map((cell) => cell.trim())).find((cells) => cells[1] === name);
  assert(row !== undefined, `${MANUAL} has no row "${name}"`);
  assert.equal(row[2] === "none", affects === undefined);
  return affects === undefined ? 0 : Number(/^(\d+) s$/.exec(row[3])![1]) * 1000;
}

/** @returns one line per flow, with its last attempt */
function describe(attempts: readonly Attempt[], endMillis: number): string[] {
  return Array.from(Map.groupBy(attempts, ({ flow }) => flow), ([flow, all]) => {
    const { detail, outcome, startMillis } = all.at(-1)!;
    return `${flow}: ${all.length} ${outcome}, the last at ${
      startMillis - endMillis
    } ms: ${detail}`;
  });
}

/** @param isLong true if the servers and an agent stay away for minutes */
export function runDrill(t: Deno.TestContext, variant: Variant, isLong: boolean): Promise<void> {
  return InstalledCluster.with(MACHINES, async (cluster) => {
    const site = new Site(cluster, variant);
    await site.start();
    const problems = () => site.flows.since(0).filter(({ outcome }) => outcome !== "ok");
    assert.deepEqual(problems().filter(({ outcome }) => outcome !== "failed"), []);
    let checked = problems().length;
    const results: boolean[] = [];
    for (const event of EVENTS) {
      let hasRecovered = false;
      results.push(
        await t.step(event.name, async () => {
          await event.cause(site, isLong);
          const endMillis = Date.now();
          await site.flows.work();
          hasRecovered = true;
          const found = problems().slice(checked);
          checked += found.length;
          describe(found, endMillis).forEach((line) => console.log(line));
          const limitMillis = endMillis + boundMillisOf(event);
          const forbidden = found.filter(({ flow, outcome, startMillis }) =>
            outcome !== "failed" || !event.affects?.test(flow) || startMillis > limitMillis
          );
          assert.deepEqual(describe(forbidden, endMillis), []);
        }),
      );
      if (!hasRecovered) break;
    }
    // The cluster prints its logs after an error.
    assert(results.every(Boolean), "a step has failed");
  });
}
