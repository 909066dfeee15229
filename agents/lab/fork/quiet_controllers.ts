/** PURE. Omits the work of controllers that changes no verdict of a rehearsal. */
import type { KubeObject } from "../../api/meta.ts";
import { nodes, pods } from "../../api/resources.ts";
import type { Pod } from "../../api/types.ts";
import { isReady } from "../../controller_manager/pod_state.ts";
import type { Action, Controller, Watch } from "../../runtime/controller.ts";

/** Their reports about the pods of a failed node matter only to an owner with a finalizer. */
const OF_FAILED_NODES = ["node-controller", "taint-eviction-controller"];

export function quietController(controller: Controller): Controller {
  const { name, watches, plan } = controller;
  const isKept = OF_FAILED_NODES.includes(name)
    ? (action: Action) => isNeeded(action) && !isUnreadStatus(action)
    : isNeeded;
  const quiet = <T extends Action>(actions: readonly T[]): T[] =>
    actions.filter(isKept).map((it) =>
      it.kind === "batch" ? { ...it, writes: quiet(it.writes) } : withoutSuccessEvent(it)
    );
  return {
    ...controller,
    watches: name === "daemonset-controller" ? watches.map(withoutStatusChanges) : watches,
    plan: (key, input) => quiet(plan(key, input)),
  };
}

/**
 * Each plan of a DaemonSet reads all nodes. Its pods tolerate a cordon and a failed node, so those
 * change only its status.
 */
function withoutStatusChanges(watch: Watch): Watch {
  if (watch.resource === nodes) return { ...watch, ignoreUpdate: () => true };
  if (watch.resource !== pods) return watch;
  const ignoreUpdate = (pod: KubeObject, old: KubeObject) =>
    isReady(old as Pod) && pod.status?.phase === "Running" && !pod.metadata.deletionTimestamp;
  return { ...watch, ignoreUpdate };
}

function isNeeded(action: Action): boolean {
  return action.kind !== "event" || action.reason === "FailedCreate";
}

function isUnreadStatus(action: Action): boolean {
  return action.kind === "update" && action.resource === pods && action.subresource === "status" &&
    !action.object.metadata.finalizers?.length;
}

function withoutSuccessEvent<T extends Action>(action: T): T {
  if (!("announce" in action) || action.announce?.success === undefined) return action;
  return { ...action, announce: { ...action.announce, success: undefined } };
}
