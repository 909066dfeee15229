/** Evicts the pods of a node, as `kubectl drain --ignore-daemonsets` does. */
import type { Pod } from "../../../api/schema/generated/core_v1.ts";
import { objectPath, PODS } from "./data/paths.ts";
import { daemonSetOf, type DrainedPod, type DrainState, lossIds, planDrain } from "./plan_drain.ts";
import { RequestProblem, type Session } from "./data/session.ts";

const RETRY_MILLIS = 5_000;
const LONGEST_MILLIS = 10 * 60_000;
const [NOT_FOUND, CONFLICT, TOO_MANY_REQUESTS] = [404, 409, 429];
const DAEMON_SETS = { group: "apps", version: "v1", plural: "daemonsets", isNamespaced: true };

/** Errors: rejects if the pods or their DaemonSets can't be read. */
export async function readPods(
  session: Session,
  nodes: readonly string[],
): Promise<Omit<DrainState, "budgets">> {
  const lists = await Promise.all(nodes.map((node) => {
    const selector = encodeURIComponent(`spec.nodeName=${node}`);
    return session.json(`/api/v1/pods?fieldSelector=${selector}`);
  }));
  const pods: Pod[] = lists.flatMap(({ items }) => items);
  const missingDaemonSets = new Set<string>();
  for (const daemonSet of new Set(pods.map(daemonSetOf))) {
    if (daemonSet === null) continue;
    const [namespace, name] = daemonSet.split("/");
    await session.json(objectPath(DAEMON_SETS, namespace, name)).catch((error) => {
      if (!(error instanceof RequestProblem && error.code === NOT_FOUND)) throw error;
      missingDaemonSets.add(daemonSet);
    });
  }
  return { pods, missingDaemonSets };
}

/**
 * @param accepted the `lossIds` that the user has accepted
 * @param report receives the remaining pods, and the reasons for their delay
 * Errors: rejects, without further evictions, if a pod has another loss.
 */
export async function drain(
  session: Session,
  node: string,
  accepted: readonly string[],
  report: (text: string) => void,
): Promise<void> {
  const deadline = Date.now() + LONGEST_MILLIS;
  for (;;) {
    const left = planDrain({ ...await readPods(session, [node]), budgets: [] })
      .filter(({ isEvicted }) => isEvicted);
    if (left.length === 0) return;
    const { spec } = await session.json(
      objectPath({ ...PODS, plural: "nodes", isNamespaced: false }, "", node),
    );
    if (!spec?.unschedulable) throw new Error(`stopped, because ${node} is no longer cordoned`);
    const unasked = left.find((pod) => lossIds(pod).some((id) => !accepted.includes(id)));
    if (unasked !== undefined) {
      throw new Error(
        `stopped, because pod ${unasked.namespace}/${unasked.name} is new or has changed. ` +
          `${unasked.effects.join(" ")} ${node} stays cordoned; drain it again to decide.`,
      );
    }
    const delays = [];
    for (const pod of left) delays.push(await evict(session, pod));
    const at = Math.max(0, delays.findIndex((delay) => delay !== ""));
    const { name, namespace } = left[at];
    const pods = left.length === 1 ? "1 pod is" : `${left.length} pods are`;
    const text = `${pods} still on ${node}. ${namespace}/${name}: ${delays[at] || "terminating"}`;
    if (Date.now() > deadline) throw new Error(text);
    report(`${text.replace(/\.?$/, ".")} Uncordon the node to stop.`);
    await new Promise((resolve) => setTimeout(resolve, RETRY_MILLIS));
  }
}

/** @returns why a PodDisruptionBudget delays the eviction; "" if none does */
async function evict(session: Session, { name, namespace, uid }: DrainedPod): Promise<string> {
  const path = objectPath(PODS, namespace, name);
  const body = {
    apiVersion: "policy/v1",
    kind: "Eviction",
    metadata: { name, namespace },
    // Not a later pod with the same name.
    deleteOptions: { preconditions: { uid } },
  };
  try {
    await session.request(`${path}/eviction`, { method: "POST", body });
  } catch (error) {
    if (!(error instanceof RequestProblem)) throw error;
    if (error.code === TOO_MANY_REQUESTS) return error.causes[0]?.message ?? error.message;
    if (error.code !== NOT_FOUND && error.code !== CONFLICT) throw error;
  }
  return "";
}
