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

/** @param report receives the pods that are left, and what delays them */
export async function drain(
  session: Session,
  node: string,
  report: (text: string) => void,
): Promise<void> {
  const selector = encodeURIComponent(`spec.nodeName=${node}`);
  const deadline = Date.now() + LONGEST_MILLIS;
  for (;;) {
    const { items } = await session.json(`/api/v1/pods?fieldSelector=${selector}`);
    const left = (items as DrainedPod[]).filter(isEvictable);
    if (left.length === 0) return;
    const delays = [];
    for (const { metadata } of left) delays.push(await evict(session, metadata));
    const at = Math.max(0, delays.findIndex((delay) => delay !== ""));
    const { name, namespace } = left[at].metadata;
    const pods = left.length === 1 ? "1 pod is" : `${left.length} pods are`;
    const text = `${pods} still on ${node}. ${namespace}/${name}: ${delays[at] || "terminating"}`;
    if (Date.now() > deadline) throw new Error(text);
    report(text);
    await new Promise((resolve) => setTimeout(resolve, RETRY_MILLIS));
  }
}

/** @returns why a PodDisruptionBudget delays the eviction; "" if none does */
async function evict(
  session: Session,
  { name, namespace }: DrainedPod["metadata"],
): Promise<string> {
  const path = objectPath(PODS, namespace, name);
  const body = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name, namespace } };
  try {
    await session.request(`${path}/eviction`, { method: "POST", body });
  } catch (error) {
    if (!(error instanceof RequestProblem)) throw error;
    if (error.code === TOO_MANY_REQUESTS) return error.causes[0]?.message ?? error.message;
    if (error.code !== NOT_FOUND) throw error;
  }
  return "";
}
