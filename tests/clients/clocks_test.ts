/**
 * Tests of machines whose clocks are an hour or years off: the error contains the reason, the
 * difference and advice.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { balsa, balsaInside, type CommandResult, Kubectl } from "../system/cluster.ts";
import { ServerGroup } from "../system/servers/group.ts";
import { requireTool, systemTest } from "../system/tools.ts";

const ADVICE = /start chrony or systemd-timesyncd/;

/** A node that renews its lease by a clock that is an hour ahead. */
function aheadNode(): string {
  const renewTime = new Date(Date.now() + 3_600_000).toISOString().replace("Z", "000Z");
  return `apiVersion: v1
kind: Node
metadata: {name: far}
status: {conditions: [{type: Ready, status: "True"}]}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: far, namespace: kube-node-lease}
spec: {holderIdentity: far, leaseDurationSeconds: 40, renewTime: "${renewTime}"}
`;
}

systemTest("a wrong clock is reported as the reason, with the difference", [
  "faketime",
  "kubectl-1.36",
], async (t) => {
  const group = await ServerGroup.create();
  const off = (time: string, ...args: string[]) =>
    balsaInside([requireTool("faketime"), time], ...args);
  const expect = (found: CommandResult, code: number, what: RegExp) => {
    const text = found.stdout + found.stderr;
    assert.equal(found.code, code, text);
    assert.match(text, what);
    assert.match(text, ADVICE);
  };
  try {
    const server = await group.start("one");
    const place = (name: string) => ["--data-dir", group.dataDir(name), "--node-name", name];
    const joining = async (role: string) =>
      (await group.run(server, "token", "create", "--role", role)).trim().split(" ").slice(2);
    const [, url] = await joining("agent");
    const reach = (side: string) => new RegExp(`this machine's clock is ${side} the server's`);
    await t.step("agent: joining", async () => {
      const agent = ["agent", ...place("node"), ...await joining("agent")];
      const cri = ["--cri", `unix://${join(group.dataDir("node"), "none.sock")}`];
      expect(await off("-1 hour", ...agent, ...cri), 1, reach("(59|60)m behind"));
      expect(await off("+2 years", ...agent, ...cri), 1, reach("2y.* ahead of"));
    });
    await t.step("server: joining", async () => {
      const joined = await off("+1 hour", "server", ...place("two"), ...await joining("server"));
      expect(joined, 1, reach("(60|61)m ahead of"));
    });
    await t.step("scheduler: start with a client certificate", async () => {
      const access = ["--kubeconfig", server.kubeconfig, "--secure-port", "0"];
      expect(await off("+2 years", "scheduler", ...access), 1, reach("2y.* ahead of"));
    });
    await t.step("balsa check and balsa status", async () => {
      const own = ["--data-dir", server.dataDir];
      expect(await off("-1 hour", "check", ...own, "--server", url), 1, reach("(59|60)m behind"));
      await new Kubectl("kubectl-1.36", server).ok("create -f -", aheadNode());
      const clock = /this machine's clock is (59|60)m behind node far's/;
      expect(await balsa("status", ...own), 1, clock);
    });
    await t.step("server: start with a clock before the creation of the CA", async () => {
      await group.stop(server);
      const again = await off("-2 days", "server", ...place("one"));
      expect(
        again,
        1,
        /this machine's clock shows 20\S+, but the cluster's CA, .+ is valid from/,
      );
    });
  } finally {
    await group.close();
  }
});
