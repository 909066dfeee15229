/** The settings with which the components of a fork continue its origin. */
import type { ApiPort } from "../../api/call.ts";
import { ApiError, forbidden } from "../../api/status.ts";
import { groupResourceOf } from "../../api/resource_names.ts";
import { resourceName } from "../../client/informer_set.ts";
import { planPodGc, podGarbageCollector } from "../../controller_manager/nodes/plan_pod_gc.ts";
import { startPolicyBlocking } from "../../kube_scheduler/policy/follow_policy.ts";
import type { ManualClock } from "../../machine/manual_clock.ts";
import type { Controller } from "../../runtime/controller.ts";
import { type Components, portWith, startComponents } from "../cluster/components.ts";
import { constantLoad, simulatedPod, workloadOf } from "./fork_pods.ts";
import type { Origin } from "./image.ts";
import { simulatedProvisioner } from "./plan_volumes.ts";

/** Controllers for networks, credentials and drivers, which a fork lacks. */
const WITHOUT = [
  ...["ipallocator-repair-controller", "service-cidr-controller", "cluster-dns-controller"],
  ...["serviceaccount-token-controller", "legacy-serviceaccount-token-cleaner-controller"],
  ...["bootstrap-signer-controller", "attachdetach-controller", "pod-garbage-collector-controller"],
];
/** Interval of the periodic checks of all nodes and pods. */
const POLL_MILLIS = 10 * 60_000;
const BY_WORKLOAD = "workload";

/** @param onProblem called with each error of the scheduler's policy */
export function continueOrigin(
  server: ApiPort,
  clock: ManualClock,
  origin: Origin,
  onProblem: (problem: string) => void,
): Components {
  // Without the volumes, the binder would mark all claims as lost.
  const binder = origin.unread.has("persistentvolumes") ? ["persistentvolume-controller"] : [];
  const components: Components = startComponents(forComponents(server, origin), clock, {
    scheduler: origin.scheduler,
    policy: startPolicyOf(origin, onProblem),
    controllers: {
      disabled: [...WITHOUT, ...binder],
      others: [simulatedProvisioner, quietPodCollector()],
      nodeLifecycle: { pollMillis: POLL_MILLIS },
    },
    adoptsNodes: true,
    podIndexes: { [BY_WORKLOAD]: (pod) => [workloadOf(pod)] },
    view: (pod) => simulatedPod(pod, origin),
    usage: constantLoad(origin, (name) => components.pods.lister.byIndex(BY_WORKLOAD, name)),
  });
  return components;
}

function startPolicyOf({ policy }: Origin, onProblem: (problem: string) => void) {
  try {
    return policy === undefined
      ? undefined
      : startPolicyBlocking(policy, (_message, { error }) => onProblem(String(error)));
  } catch (error) {
    return void onProblem((error as Error).message);
  }
}

/** The collector of pods reads all of them every 20 s, even if nothing has changed. */
function quietPodCollector(): Controller {
  const missing = new Map<string, number>();
  return {
    ...podGarbageCollector(),
    name: "pod-garbage-collector",
    plan: (_key, input) =>
      planPodGc(input, missing).map((action) =>
        action.kind === "requeue" && missing.size === 0
          ? { ...action, afterMillis: POLL_MILLIS }
          : action
      ),
  };
}

function forComponents(port: ApiPort, { unread }: Origin): ApiPort {
  return portWith(port, (call) => {
    if (call.verb !== "get" || !unread.has(resourceName(call.resource))) return port.call(call);
    // The garbage collector deletes the dependents of an owner that is not found.
    return port.call(call).catch((error) => {
      if (!(error instanceof ApiError) || error.code !== 404) throw error;
      throw forbidden(groupResourceOf(call.resource), call.name, "not copied to the fork");
    });
  });
}
