/** The controllers, the scheduler and the simulated nodes of a fork. */
import type { ApiPort } from "../../api/call.ts";
import { programUser } from "../../api/component_users.ts";
import { findCondition } from "../../api/conditions.ts";
import { nodes, pods } from "../../api/resources.ts";
import { ApiError, forbidden } from "../../api/status.ts";
import { groupResourceOf } from "../../api/resource_names.ts";
import { createInProcessClient } from "../../client/in_process.ts";
import { type Change, Informer } from "../../client/informer.ts";
import { resourceName } from "../../client/informer_set.ts";
import { planPodGc, podGarbageCollector } from "../../controller_manager/nodes/plan_pod_gc.ts";
import { controllerUser } from "../../controller_manager/controller_users.ts";
import { runControllerManager } from "../../controller_manager/run.ts";
import { runKubeScheduler } from "../../kube_scheduler/run.ts";
import type { ManualClock } from "../../machine/manual_clock.ts";
import type { Controller } from "../../runtime/controller.ts";
import { BY_NODE, SimulatedNodes } from "../simulation/controllers/simulated_nodes.ts";
import { constantLoad, simulatedPod, workloadOf } from "./fork_pods.ts";
import type { Origin } from "./image.ts";
import { simulatedProvisioner } from "./plan_volumes.ts";

export interface Components {
  readonly nodes: SimulatedNodes;
  /** Resolves when all have read the cluster; the clock has to run until then. */
  readonly ready: Promise<unknown>;
  stop(): Promise<void>;
}

/** Controllers for networks, credentials and drivers, which a fork lacks. */
const WITHOUT = [
  ...["endpoint-controller", "endpoint-slice-controller", "endpoint-slice-mirroring-controller"],
  ...["ipallocator-repair-controller", "service-cidr-controller", "cluster-dns-controller"],
  ...["serviceaccount-token-controller", "legacy-serviceaccount-token-cleaner-controller"],
  ...["bootstrap-signer-controller", "attachdetach-controller", "ttl-controller"],
  "service-account-controller",
  "pod-garbage-collector-controller",
];
/** Interval of the periodic checks of all nodes and pods. */
const POLL_MILLIS = 10 * 60_000;
const BY_WORKLOAD = "workload";

export function startComponents(server: ApiPort, clock: ManualClock, origin: Origin): Components {
  const port = forComponents(server, origin);
  const clientOf = (name: string) => createInProcessClient({ port, user: programUser(name) });
  const client = clientOf("kubelet");
  const podInformer: Informer = new Informer({
    client,
    clock,
    resource: pods,
    indexes: {
      [BY_NODE]: (pod) => [pod.spec.nodeName ?? ""],
      [BY_WORKLOAD]: (pod) => [workloadOf(pod)],
    },
  });
  const simulated = new SimulatedNodes({
    client,
    clock,
    pods: podInformer,
    view: (pod) => simulatedPod(pod, origin),
    usage: constantLoad(origin, (workload) => podInformer.lister.byIndex(BY_WORKLOAD, workload)),
  });
  const nodeInformer = new Informer({ client, clock, resource: nodes });
  nodeInformer.addHandler((changes) => followNodes(simulated, changes));
  const informers = [nodeInformer, podInformer];
  for (const informer of informers) informer.start();
  // Without the volumes, the binder would mark all claims as lost.
  const binder = origin.unread.has("persistentvolumes") ? ["persistentvolume-controller"] : [];
  const manager = runControllerManager({
    client: clientOf("kube-controller-manager"),
    // Admission policies distinguish the controllers, as they do in the cluster.
    clientOf: (controller) => createInProcessClient({ port, user: controllerUser(controller) }),
    clock,
    config: {
      disabled: [...WITHOUT, ...binder],
      others: [simulatedProvisioner, quietPodCollector()],
      timeZone: "UTC",
      nodeLifecycle: { pollMillis: POLL_MILLIS },
    },
  });
  const config = origin.scheduler;
  const scheduler = runKubeScheduler({ client: clientOf("kube-scheduler"), clock, config });
  return {
    nodes: simulated,
    ready: Promise.all([manager.ready, scheduler, ...informers.map((it) => it.whenSynced())]),
    async stop() {
      for (const informer of informers) informer.stop();
      simulated.stop();
      await Promise.all([manager.stop(), (await scheduler).stop()]);
    },
  };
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

/** A node without conditions was added by the user, and becomes ready. */
function followNodes(simulated: SimulatedNodes, changes: readonly Change[]): void {
  for (const { type, object } of changes) {
    const ready = findCondition(object.status?.conditions, "Ready");
    if (type === "delete" || (ready !== undefined && ready.status !== "True")) {
      simulated.release(object.metadata.name!);
    } else void simulated.adopt(object, ready === undefined);
  }
}

function forComponents(port: ApiPort, { unread }: Origin): ApiPort {
  return {
    call(call) {
      if (call.verb !== "get" || !unread.has(resourceName(call.resource))) return port.call(call);
      // The garbage collector deletes the dependents of an owner that is not found.
      return port.call(call).catch((error) => {
        if (!(error instanceof ApiError) || error.code !== 404) throw error;
        throw forbidden(groupResourceOf(call.resource), call.name, "not copied to the fork");
      });
    },
    // Clients reconnect every few minutes to balance the load of servers; here there is one.
    watch: (target, { timeoutSeconds: _ends, ...options }) => port.watch(target, options),
    bindMany: (user, bindings) => port.bindMany(user, bindings),
    reportMany: (user, reports) => port.reportMany(user, reports),
  };
}
