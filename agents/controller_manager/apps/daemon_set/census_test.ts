/** Tests that a DaemonSet's plan from the changed nodes equals one from all, in random histories. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { ObjectWorld } from "../../../../tests/fakes/object_world.ts";
import { daemonSets, nodes, pods } from "../../../api/resources.ts";
import type { Pod } from "../../../api/types.ts";
import type { Action, Controller } from "../../../runtime/controller.ts";
import { targetNode } from "./placement.ts";
import { daemonSetController } from "./plan_daemon_set.ts";

const PLACE = { namespace: "default", name: "agent" };
const KEY = "default/agent";
const LABELS = { app: "agent" };

function specOf(choice: number): object {
  const maxSurge = choice % 2;
  return {
    selector: { matchLabels: LABELS },
    minReadySeconds: choice % 3,
    updateStrategy: {
      rollingUpdate: { maxSurge: maxSurge && "100%", maxUnavailable: maxSurge ? 0 : "100%" },
    },
    template: {
      metadata: { labels: LABELS },
      spec: { containers: [{ name: "a", image: `a:${choice % 5}` }], nodeSelector: { pool: "a" } },
    },
  };
}

function run(world: ObjectWorld, pod: Pod, phase: string, status: string): void {
  const lastTransitionTime = new Date(world.nowMillis).toISOString();
  world.change(pods, pod, {
    spec: { ...pod.spec, nodeName: targetNode(pod) },
    status: { phase, conditions: [{ type: "Ready", status, lastTransitionTime }] },
  });
}

function changeNode(world: ObjectWorld, choice: number): void {
  const name = `n${choice % 5}`;
  const node = world.view.get(nodes, { name });
  const effect = ["NoSchedule", "NoExecute"][choice % 7];
  const fields = {
    metadata: { name, labels: { pool: choice % 11 === 0 ? "b" : "a" } },
    spec: { taints: effect && [{ key: "k", effect }] },
  };
  if (node === undefined) world.create(nodes, fields);
  else if (choice % 3 === 0) world.remove(nodes, node);
  else world.change(nodes, node, fields);
}

function changePod(world: ObjectWorld, choice: number): void {
  const all = world.view.list<Pod>(pods);
  if (all.length === 0) return;
  const pod = all[choice % all.length];
  const edit = (fields: object) =>
    world.change(pods, pod, { metadata: { ...pod.metadata, ...fields } });
  [
    () => run(world, pod, "Running", "False"),
    () => run(world, pod, "Failed", "False"),
    () => world.delete(pods, pod, true),
    () => world.remove(pods, pod),
    () => edit({ labels: { ...pod.metadata.labels, app: "other" } }),
    () => edit({ ownerReferences: undefined }),
    () => world.create(pods, { ...pod, metadata: { ...pod.metadata, name: undefined } }),
  ][choice % 7]();
}

function runPods(world: ObjectWorld): void {
  for (const pod of world.view.list<Pod>(pods)) {
    if (pod.metadata.deletionTimestamp) world.remove(pods, pod);
    else if (pod.status?.conditions?.[0].status !== "True") run(world, pod, "Running", "True");
  }
}

/** The order of the nodes differs. */
function sorted(actions: readonly Action[]): string[] {
  return actions.flatMap((it): readonly Action[] => it.kind === "batch" ? it.writes : [it])
    .map((it) => JSON.stringify(it)).sort();
}

/** Compares each plan with one without memory, which examines complete nodes like all others. */
function compared(own: Controller): Controller {
  const whole = daemonSetController();
  return {
    ...own,
    plan(key, input) {
      const actions = own.plan(key, input);
      assert.deepEqual(sorted(actions), sorted(whole.plan(key, { ...input, recall: undefined })));
      return actions;
    },
  };
}

Deno.test("daemon set: a plan from the changed nodes equals a plan from all nodes", async () => {
  const steps = fc.array(fc.tuple(fc.nat(19), fc.nat(9_999)), { minLength: 60, maxLength: 120 });
  await fc.assert(
    fc.asyncProperty(fc.noBias(steps), async (history) => {
      const controller = compared(daemonSetController());
      const world = new ObjectWorld([controller]);
      for (const choice of [2, 3, 4]) changeNode(world, choice);
      world.create(daemonSets, { metadata: PLACE, spec: specOf(0) });
      for (const [kind, choice] of history) {
        const set = world.view.get(daemonSets, PLACE)!;
        if (kind === 0) world.change(daemonSets, set, { spec: specOf(choice) });
        else if (kind < 4) changeNode(world, choice);
        else if (kind < 7) changePod(world, choice);
        else if (kind < 10) runPods(world);
        else if (kind < 12) world.nowMillis += 1_000;
        else await world.run(controller, KEY);
      }
    }),
    { numRuns: 100 },
  );
});
