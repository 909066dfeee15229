/** Omits the work of controllers that changes no verdict of a rehearsal. */
import { isConditionTrue } from "../../api/conditions.ts";
import type { KubeObject } from "../../api/meta.ts";
import { daemonSets, nodes, pods } from "../../api/resources.ts";
import type { Pod } from "../../api/types.ts";
import { parseObjectKey } from "../../client/lister.ts";
import { targetNode } from "../../controller_manager/apps/daemon_set/placement.ts";
import { isReady } from "../../controller_manager/pod_state.ts";
import type { Action, Controller, View, Watch } from "../../runtime/controller.ts";
import { BY_NODE } from "../cluster/simulated_nodes.ts";

/** Their reports about the pods of a failed node matter only to an owner with a finalizer. */
const OF_FAILED_NODES = ["node-controller", "taint-eviction-controller"];

const QUIET_WATCHES: Record<string, (watches: readonly Watch[]) => Watch[]> = {
  "daemonset-controller": (watches) => watches.map(withoutStatusChanges),
  "node-controller": (watches) => watches.map(withoutHealthyZones),
};
const UNBOUND = { index: BY_NODE, value: "" };
const NOT_READY = { index: "notReady", value: "" };

export function quietController(controller: Controller): Controller {
  const { name, watches, plan } = controller;
  const isKept = OF_FAILED_NODES.includes(name)
    ? (action: Action) => isNeeded(action) && !isUnreadStatus(action)
    : isNeeded;
  const quiet = <T extends Action>(actions: readonly T[]): T[] =>
    actions.filter(isKept).map((it) =>
      it.kind === "batch" ? { ...it, writes: quiet(it.writes) } : withoutEvents(it)
    );
  return {
    ...controller,
    watches: QUIET_WATCHES[name]?.(watches) ?? watches,
    plan: (key, input) => quiet(plan(key, input)),
  };
}

/**
 * Each plan of a DaemonSet reads all nodes. Its pods tolerate a cordon and a failed node, so those
 * change only its status, as a deleted node usually does.
 */
function withoutStatusChanges(watch: Watch): Watch {
  if (watch.resource === nodes) {
    const keysOf = (node: KubeObject, view: View) => {
      const keys = watch.keysOf!(node, view);
      return exists(node, view) ? keys : keys.filter((key) => awaitsNode(key, node, view));
    };
    return { ...watch, keysOf, ignoreUpdate: () => true };
  }
  if (watch.resource !== pods) return watch;
  const ignoreUpdate = (pod: KubeObject, old: KubeObject) =>
    isReady(old as Pod) && pod.status?.phase === "Running" && !pod.metadata.deletionTimestamp;
  return { ...watch, ignoreUpdate };
}

function exists({ metadata: { name = "" } }: KubeObject, view: View): boolean {
  return view.get(nodes, { name }) !== undefined;
}

/** True if a DaemonSet has a rollout that the node might delay, or a pod that waits for the node. */
function awaitsNode(key: string, node: KubeObject, view: View): boolean {
  const { status = {} } = view.get(daemonSets, parseObjectKey(key))!;
  return status.updatedNumberScheduled !== status.currentNumberScheduled ||
    view.byIndex<Pod>(pods, UNBOUND).some((pod) => targetNode(pod) === node.metadata.name);
}

/**
 * The check of the zones reads all nodes. After the first one, a new or deleted node changes its
 * result only if a node is not ready.
 */
function withoutHealthyZones(watch: Watch): Watch {
  if (watch.resource !== nodes || watch.settleMillis === undefined) return watch;
  const isReadyNode = ({ status }: KubeObject) => isConditionTrue(status?.conditions, "Ready");
  let isStarted = false;
  return {
    ...watch,
    indexes: { [NOT_READY.index]: (node) => isReadyNode(node) ? [] : [NOT_READY.value] },
    keysOf(node, view) {
      const isSame = isStarted && isReadyNode(node) && view.byIndex(nodes, NOT_READY).length === 0;
      isStarted = true;
      return isSame ? [] : watch.keysOf!(node, view);
    },
  };
}

function isNeeded(action: Action): boolean {
  return action.kind !== "event";
}

function isUnreadStatus(action: Action): boolean {
  return action.kind === "update" && action.resource === pods && action.subresource === "status" &&
    !action.object.metadata.finalizers?.length;
}

function withoutEvents<T extends Action>(action: T): T {
  return "announce" in action ? { ...action, announce: undefined } : action;
}
