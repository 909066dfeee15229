/** Tests of the scheduler's profile for earlier releases of Kubernetes. */
import assert from "node:assert/strict";
import { EMPTY_NODE, EMPTY_POD, EMPTY_SPEC, Scheduler } from "../../../scheduler/mod.ts";
import { defaultProfileOf } from "./earlier_balance.ts";

Deno.test("1.34 prefers the balanced node, later releases the node that the pod balances", () => {
  const nodeFor = (version: string) => {
    const scheduler = new Scheduler({ profiles: [defaultProfileOf(version)] });
    const amounts = (cpuMilli: number, memoryBytes: number) => ({
      ...EMPTY_SPEC.requests,
      cpuMilli,
      memoryBytes,
    });
    const pod = (uid: string, cpu: number, memory: number) => {
      const spec = {
        ...EMPTY_SPEC,
        requests: amounts(cpu, memory),
        nonzeroCpuMilli: cpu,
        nonzeroMemoryBytes: memory,
      };
      return { ...EMPTY_POD, uid, name: uid, template: scheduler.templates.intern(spec) };
    };
    for (const [name, cpu, memory] of [["even", 400, 400], ["uneven", 0, 800]] as const) {
      scheduler.setNode(
        { ...EMPTY_NODE, name, allocatable: amounts(1000, 1000), allowedPods: 9 },
        0,
      );
      scheduler.setAssigned(pod(name, cpu, memory), name, 0);
    }
    scheduler.setPending(pod("new", 200, 0), "default-scheduler", 0);
    const [action] = scheduler.plan(0, 1);
    return action.kind === "bind" && action.nodeName;
  };
  assert.deepEqual(["v1.34.3-eks-1", "v1.36.0", ""].map(nodeFor), ["even", "uneven", "uneven"]);
});

Deno.test("in 1.36 a group preempts pods only if it has no topology", () => {
  const victimsFor = (version: string, topologyKey: string) => {
    const scheduler = new Scheduler({ profiles: [defaultProfileOf(version)] });
    const pod = (uid: string, priority: number, group: string) => {
      const template = scheduler.templates.intern({ ...EMPTY_SPEC, priority });
      return { ...EMPTY_POD, uid, name: uid, template, group };
    };
    scheduler.setNode({ ...EMPTY_NODE, name: "a", labels: { rack: "r" }, allowedPods: 1 }, 0);
    scheduler.setAssigned(pod("low", 0, ""), "a", 0);
    scheduler.setGroup("default/team", { minCount: 1, topologyKey }, 0);
    scheduler.setPending(pod("high", 9, "default/team"), "default-scheduler", 0);
    return scheduler.plan(0, 9).flatMap((it) => it.kind === "reject" ? it.victims : []).length;
  };
  assert.deepEqual(["rack", ""].map((key) => victimsFor("v1.36.2", key)), [0, 1]);
  assert.equal(victimsFor("v1.37.0", "rack"), 1);
});
