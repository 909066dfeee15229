/** Lets nodes fail in a fork, and follows the workloads that had all their ready pods on them. */
import { findCondition } from "../../../api/conditions.ts";
import { tolerates } from "../../../api/kinds/pod/node_match.ts";
import type { KubeObject } from "../../../api/meta.ts";
import * as rows from "../../../api/resources.ts";
import type { Toleration } from "../../../api/types.ts";
import { controllerOf, resourceOfOwner } from "../../fork/copy/copied_objects.ts";
import type { Fork } from "../../fork/fork.ts";
import { filterMessage } from "../../fork/format_report.ts";
import type { Rehearsal } from "../drain/rehearsal.ts";
import { CreationFailures } from "../observations.ts";
import { isServing, serviceOf } from "./serving_pods.ts";

export interface Recovery {
  /** Until a pod is ready on another node; null = not without an administrator. */
  readonly seconds: number | null;
  /** The reason why it does not recover; "" = it does. */
  readonly obstacle: string;
}

const UNREACHABLE = { key: "node.kubernetes.io/unreachable", effect: "NoExecute" } as const;
const STEP_MILLIS = 10_000;
/** For the node controller's grace period, and the backoffs of controllers and the scheduler. */
const REACTION_MILLIS = 3 * 60_000;
/** The node controller taints one node of a zone in this time. */
const TAINT_MILLIS = 10_000;
/** A longer toleration counts as one without an end. */
const LONGEST_TOLERATION_SECONDS = 3_600;

/**
 * @param services their ready pods, by their names
 */
export async function failNodes(
  fork: Fork,
  nodes: ReadonlySet<string>,
  services: ReadonlyMap<string, readonly KubeObject[]>,
): Promise<Map<string, Recovery>> {
  const recoveries = new Map<string, Recovery>();
  const replacements = new Map<string, KubeObject>();
  const failures = new CreationFailures();
  const stopListening = await fork.listen((changes) =>
    changes.forEach((change) => failures.observe(change))
  );
  const startMillis = fork.nowMillis;
  const stopFollowing = await fork.act(async ({ components }) => {
    const stop = components.pods.addHandler((changes) => {
      for (const { type, object: pod } of changes) {
        const name = serviceOf(pod);
        if (type === "delete" || nodes.has(pod.spec.nodeName) || !services.has(name)) continue;
        replacements.set(name, pod);
        if (!isServing(pod) || recoveries.has(name)) continue;
        const seconds = Math.round((fork.nowMillis - startMillis) / 1000);
        recoveries.set(name, { seconds, obstacle: "" });
      }
    }, "skip");
    for (const node of nodes) await components.nodes.fail(node);
    return stop;
  });
  const tolerated = [...services.values()].flat().map(toleratedSeconds).filter(Number.isFinite);
  const endMillis = startMillis + REACTION_MILLIS + TAINT_MILLIS * nodes.size +
    1000 * tolerated.reduce((a, b) => Math.max(a, b), 0);
  while (recoveries.size < services.size && fork.nowMillis < endMillis) {
    await fork.advance(STEP_MILLIS);
  }
  stopListening();
  stopFollowing();
  return new Map([...services].map(([name, [pod]]) => [
    name,
    recoveries.get(name) ??
      { seconds: null, obstacle: obstacleOf(pod, replacements.get(name), failures) },
  ]));
}

/** As `failNodes` for one node; leaves the rehearsal as it was. */
export async function rehearseFailure(
  rehearsal: Rehearsal,
  name: string,
  services: ReadonlyMap<string, readonly KubeObject[]>,
): Promise<Map<string, Recovery>> {
  const start = rehearsal.mark();
  const recoveries = await failNodes(rehearsal.fork, new Set([name]), services);
  await rehearsal.rewind(start);
  await rehearsal.fork.act(({ components: { nodes } }) => {
    nodes.release(name);
    return nodes.adopt(rehearsal.find(rows.nodes, { name })!, false);
  });
  return recoveries;
}

function toleratedSeconds({ spec }: KubeObject): number {
  const matching: Toleration[] = (spec.tolerations ?? [])
    .filter((it: Toleration) => tolerates(it, UNREACHABLE));
  if (matching.length === 0) return 0;
  const seconds = Math.min(...matching.map((it) => it.tolerationSeconds ?? Infinity));
  return seconds > LONGEST_TOLERATION_SECONDS ? Infinity : seconds;
}

function obstacleOf(
  pod: KubeObject,
  replacement: KubeObject | undefined,
  failures: CreationFailures,
): string {
  if (replacement !== undefined) {
    const { conditions, message } = replacement.status ?? {};
    const reason = message ?? filterMessage(findCondition(conditions, "PodScheduled")?.message);
    return `its replacement does not become ready${reason ? `: ${reason}` : ""}`;
  }
  const owner = controllerOf(pod);
  if (owner === undefined) return "no controller replaces it";
  if (resourceOfOwner(owner) === undefined) return "a fork does not run its controller";
  if (owner.kind === "StatefulSet") return "its pod is replaced only when the Node is deleted";
  if (toleratedSeconds(pod) === Infinity) return "it tolerates an unreachable node";
  return failures.messages.get(serviceOf(pod)) ?? "no replacement is created";
}
