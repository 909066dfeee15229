/** Tests of a GPU policy in `balsa up`: what it sees, its part in `explain`, and preemption. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { untilPasses } from "../until.ts";
import { balsa, HOLLOW, Kubectl, withCluster } from "../system/cluster.ts";
import { balsaOk } from "../system/experiments/small_experiment.ts";
import { withDirectory } from "../system/store/member_process.ts";
import { systemTest } from "../system/tools.ts";

/** It rejects all nodes unless it sees the pod's GPUs. */
const PACK = `export default {
  filter: (pod) => pod.gpu?.milli === 1000 || "no GPU is visible",
  score: (pod, node) => 100 - node.freeGpuMilli.reduce((sum, milli) => sum + milli, 0) / 80,
};`;

function podOf(name: string, gpus: number, spec: object = {}): object {
  const resources = { requests: { cpu: "1" }, limits: { "nvidia.com/gpu": gpus } };
  const containers = [{ name: "c", image: "train", resources }];
  return { apiVersion: "v1", kind: "Pod", metadata: { name }, spec: { containers, ...spec } };
}

async function create(kubectl: Kubectl, items: readonly object[]): Promise<void> {
  await kubectl.ok("create -f -", JSON.stringify({ apiVersion: "v1", kind: "List", items }));
}

/** Waits until the named pods are bound. @returns their nodes */
function nodesOf(kubectl: Kubectl, names: readonly string[]): Promise<string[]> {
  return untilPasses(async () => {
    const text = await kubectl.ok(`get pods ${names.join(" ")} -o jsonpath={..nodeName}`);
    const nodes = text.split(" ").filter(Boolean);
    assert.equal(nodes.length, names.length);
    return nodes;
  }, 500);
}

/** Both pods are tried when the node is uncordoned. A lost one would wait for five minutes. */
async function sharedVictim(kubectl: Kubectl, node: string): Promise<void> {
  const nodeSelector = { "kubernetes.io/hostname": node };
  await create(kubectl, [podOf("victim", 8, { nodeSelector })]);
  await nodesOf(kubectl, ["victim"]);
  await kubectl.ok("create priorityclass high --value 10");
  await kubectl.ok(`cordon ${node}`);
  const names = ["first", "second"];
  await create(
    kubectl,
    names.map((it) => podOf(it, 4, { nodeSelector, priorityClassName: "high" })),
  );
  await kubectl.ok(`uncordon ${node}`);
  assert.deepEqual(await nodesOf(kubectl, names), [node, node]);
}

systemTest(
  "a GPU policy runs in a cluster",
  ["kubectl-1.36"],
  (test) =>
    withDirectory(async (directory) => {
      const policy = join(directory, "pack.ts");
      await Deno.writeTextFile(policy, PACK);
      const group = [
        "--hollow-nodes",
        "1",
        "--hollow-group",
        "gpu:nodes=4,cpu=16,nvidia.com/gpu=8",
      ];
      await withCluster([...HOLLOW, ...group, "--policy", policy], async (cluster) => {
        const kubectl = new Kubectl("kubectl-1.36", cluster);
        const names = Array.from({ length: 6 }, (_, at) => `p${at}`);
        await create(kubectl, names.map((name) => podOf(name, 1)));
        const nodes = await nodesOf(kubectl, names);
        await test.step("it sees nvidia.com/gpu, and packs the pods", () => {
          assert.equal(new Set(nodes).size, 1, String(nodes));
        });
        await test.step("explain names the policy, or includes its score", async () => {
          // At the binding of the first pod, all nodes were equal.
          const explain = ["explain", "pod", "p5", "--kubeconfig", cluster.kubeconfig];
          const without = await balsaOk(...explain);
          assert.match(
            without,
            /policy pack\.ts .* are missing here; balsa explain --policy pack\.ts/,
          );
          assert.doesNotMatch(without, /would not get| wins/);
          const included = await balsaOk(...explain, "--policy", policy);
          assert.match(included, new RegExp(`^${nodes[0]} wins: .*\\(CustomPolicy \\+`, "m"));
          const missing = await balsa(...explain, "--policy", join(directory, "none.ts"));
          assert.match(missing.stderr, /^balsa explain: --policy .*none\.ts/);
        });
        await test.step("pods that chose the same victim are all bound", () =>
          sharedVictim(kubectl, nodes[0] === "gpu-0" ? "gpu-1" : "gpu-0"));
      });
    }),
);
