/** Evicts the pods of a node, as `kubectl drain --ignore-daemonsets --delete-emptydir-data` does. */
import { objectPath, PODS } from "./paths.ts";
import { RequestProblem, type Session } from "./session.ts";

const RETRY_MILLIS = 5_000;
const LONGEST_MILLIS = 10 * 60_000;
const MIRROR = "kubernetes.io/config.mirror";
const [NOT_FOUND, TOO_MANY_REQUESTS] = [404, 429];

export interface DrainedPod {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly ownerReferences?: readonly { readonly kind: string }[];
  };
  readonly status?: { readonly phase?: string };
}

/** PURE. True unless the pod would immediately be created again on the node. */
export function isEvictable({ metadata, status }: DrainedPod): boolean {
  const { annotations = {}, ownerReferences = [] } = metadata;
  if (MIRROR in annotations) return false;
  const isFinished = status?.phase === "Succeeded" || status?.phase === "Failed";
  return isFinished || !ownerReferences.some(({ kind }) => kind === "DaemonSet");
}

/** @param report receives the number of pods that are left */
export async function drain(
  session: Session,
  node: string,
  report: (left: number) => void,
): Promise<void> {
  const selector = encodeURIComponent(`spec.nodeName=${node}`);
  const deadline = Date.now() + LONGEST_MILLIS;
  for (;;) {
    const { items } = await session.json(`/api/v1/pods?fieldSelector=${selector}`);
    const left = (items as DrainedPod[]).filter(isEvictable);
    report(left.length);
    if (left.length === 0) return;
    if (Date.now() > deadline) throw new Error(`${left.length} pods are still on ${node}`);
    for (const { metadata } of left) await evict(session, metadata);
    await new Promise((resolve) => setTimeout(resolve, RETRY_MILLIS));
  }
}

/** A PodDisruptionBudget can delay the eviction; it is tried again later. */
async function evict(session: Session, { name, namespace }: DrainedPod["metadata"]): Promise<void> {
  const path = objectPath(PODS, namespace, name);
  const body = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name, namespace } };
  try {
    await session.request(`${path}/eviction`, { method: "POST", body });
  } catch (error) {
    const isExpected = error instanceof RequestProblem &&
      [NOT_FOUND, TOO_MANY_REQUESTS].includes(error.code);
    if (!isExpected) throw error;
  }
}
