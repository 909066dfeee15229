/** Tests of pod groups as preemptors and as victims, and of changes of their policies. */

import assert from "node:assert/strict";
import { cpus, SmallCluster } from "../../tests/support/scheduler/small_cluster.ts";
import type { Action } from "../action.ts";
import type { ProfileConfig } from "../plugins/profile.ts";
import { EMPTY_NODE } from "../rows/node_row.ts";
import { EMPTY_POD, EMPTY_SPEC } from "../rows/pod_row.ts";
import { Scheduler } from "../scheduler.ts";

const TEAM = "default/team";

/** Nodes n0, n1, … with room for `places` pods each. */
class Cluster {
  readonly scheduler: Scheduler;

  constructor(nodes: number, places = 1, profile: ProfileConfig = {}) {
    this.scheduler = new Scheduler({ profiles: [profile] });
    for (let i = 0; i < nodes; i++) {
      this.scheduler.setNode({ ...EMPTY_NODE, name: `n${i}`, allowedPods: places }, 0);
    }
  }

  /** @param nodeName "" = pending */
  add(uid: string, priority: number, group = "", nodeName = ""): this {
    const template = this.scheduler.templates.intern({ ...EMPTY_SPEC, priority, labels: { uid } });
    const pod = { ...EMPTY_POD, uid, name: uid, template, group };
    if (nodeName === "") this.scheduler.setPending(pod, "default-scheduler", 0);
    else this.scheduler.setAssigned(pod, nodeName, 0);
    return this;
  }

  plan(): Action[] {
    return this.scheduler.plan(0, 100);
  }
}

function victimsOf(actions: readonly Action[]): string {
  return actions.flatMap((one) => one.kind === "reject" ? one.victims : [])
    .map(({ uid }) => uid).sort().join();
}

function messageOf([action]: readonly Action[]): string {
  return action.kind === "reject" ? action.message : "";
}

Deno.test("a group that is evicted together loses its pods on all nodes", () => {
  for (const [isEvictedTogether, count] of [[true, 2], [false, 1]] as const) {
    const cluster = new Cluster(2).add("a", 0, TEAM, "n0").add("b", 0, TEAM, "n1");
    cluster.scheduler.setGroup(TEAM, { minCount: 2, isEvictedTogether }, 0);
    const actions = cluster.add("urgent", 9).plan();
    assert.equal(victimsOf(actions).split(",").length, count);
    const found =
      `preemption: found a potential placement for pod on node n., preempting ${count} victims$`;
    assert.match(messageOf(actions), new RegExp(found));
  }
});

Deno.test("a whole group is spared if a single pod makes room, or one of its pods is protected", () => {
  const whole = (cluster: Cluster) => {
    cluster.scheduler.setGroup(TEAM, { minCount: 0, isEvictedTogether: true }, 0);
    return victimsOf(cluster.add("urgent", 5).plan());
  };
  const team = (nodes: number, places = 1, priority = 0) =>
    new Cluster(nodes, places).add("a", 0, TEAM, "n0").add("b", priority, TEAM, "n1");
  assert.equal(whole(team(3).add("single", 0, "", "n2")), "single");
  const shared = () => team(2, 2).add("single", 0, "", "n0").add("high", 9, "", "n1");
  assert.equal(whole(shared()), "single");
  assert.equal(whole(team(2, 1, 9)), "", "a member with a higher priority");
  const budgeted = team(3).add("single", 1, "", "n2");
  const selector = [{ key: "uid", operator: "In", values: ["b"] }] as const;
  const budget = {
    namespace: EMPTY_SPEC.namespace,
    selector,
    disruptionsAllowed: 0,
    disruptedPods: [],
  };
  budgeted.scheduler.setBudget("b", budget);
  assert.equal(whole(budgeted), "single", "the budget of a member on another node");
});

Deno.test("a gang evicts a whole group once, unless preemption for groups is disabled", () => {
  for (const [groupPreemption, expected] of [[true, "a,b"], [false, ""]] as const) {
    const cluster = new Cluster(2, 1, { groupPreemption });
    cluster.scheduler.setGroup(TEAM, { minCount: 2, isEvictedTogether: true }, 0);
    cluster.scheduler.setGroup("default/new", { minCount: 2, priority: 5 }, 0);
    cluster.add("a", 0, TEAM, "n0").add("b", 0, TEAM, "n1");
    const actions = cluster.add("x", 5, "default/new").add("y", 5, "default/new").plan();
    assert.equal(victimsOf(actions), expected);
    const nominated = actions.map((one) => one.kind === "reject" && one.nominatedNode).sort();
    assert.deepEqual(nominated, groupPreemption ? ["n0", "n1"] : ["", ""]);
  }
});

Deno.test("the remaining pods of a gang that starts are tried next, and can preempt", () => {
  const cluster = new Cluster(2).add("low", 0, "", "n1");
  cluster.scheduler.setGroup(TEAM, { minCount: 1 }, 0);
  const actions = cluster.add("a", 5, TEAM).add("b", 5, TEAM).add("later", 5).plan();
  assert.deepEqual(actions.map(({ kind, entry }) => `${kind} ${entry.pod.uid}`), [
    "bind a",
    "reject b",
    "reject later",
  ]);
  assert.equal(victimsOf(actions), "low");
  assert.equal(cluster.scheduler.takeGroupVerdicts().get(TEAM)?.result, "scheduled");
});

Deno.test("a pod of a gang does not evict a waiting member that has a lower priority", () => {
  const cluster = new SmallCluster().node("a", {}, 2).node("b");
  cluster.pod("other@a", { priority: 1 }).pod("spare@b");
  cluster.scheduler.setGroup(TEAM, { minCount: 2 }, 0);
  cluster.pod("large", { priority: 9, requests: cpus(2) }, { group: TEAM });
  cluster.pod("small", { priority: 2 }, { group: TEAM }).plan();
  assert.deepEqual(cluster.victims, ["other", "spare"]);
});

Deno.test("a pod without the priority of its group is an error", () => {
  for (const minCount of [0, 1]) {
    const cluster = new Cluster(1);
    cluster.scheduler.setGroup(TEAM, { minCount, priority: 5 }, 0);
    const actions = cluster.add("a", 3, TEAM).plan();
    assert.match(messageOf(actions), /the priority of the pod group, got: 3 and 5$/);
    assert.equal(cluster.scheduler.takeGroupVerdicts().get(TEAM)?.result, "error");
  }
});

Deno.test("a gang that does not fit starts when its minCount is lowered", () => {
  const cluster = new Cluster(1).add("a", 0, TEAM).add("b", 0, TEAM);
  const kindsWith = (minCount: number) => {
    cluster.scheduler.setGroup(TEAM, { minCount }, 0);
    return cluster.plan().map(({ kind }) => kind).join();
  };
  assert.deepEqual([3, 2, 1].map(kindsWith), ["", "reject,reject", "bind,reject"]);
});

Deno.test("the earlier victims of a gang count against a budget", () => {
  for (const [disruptionsAllowed, expected] of ["c,d", "a,c", "a,b"].entries()) {
    const cluster = new Cluster(4);
    [..."abcd"].forEach((uid, at) => cluster.add(uid, at, "", `n${at}`));
    cluster.scheduler.setBudget("ab", {
      namespace: EMPTY_SPEC.namespace,
      selector: [{ key: "uid", operator: "In", values: ["a", "b"] }],
      disruptionsAllowed,
      disruptedPods: [],
    });
    cluster.scheduler.setGroup(TEAM, { minCount: 2 }, 0);
    assert.equal(victimsOf(cluster.add("x", 9, TEAM).add("y", 9, TEAM).plan()), expected);
  }
});
