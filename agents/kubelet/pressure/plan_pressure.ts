/**
 * PURE. Detects memory and disk pressure, and selects the pod to evict.
 * Source: pkg/kubelet/eviction (defaults_linux.go, helpers.go, eviction_manager.go, v1.36).
 */
import type { KubeObject } from "../../api/meta.ts";
import { unitsOf } from "../../api/quantity.ts";
import type { PodEnding } from "../pod_state.ts";

export interface Amount {
  readonly capacity: number;
  readonly available: number;
}

/** Free resources of the machine: bytes, or inodes. */
export interface Resources {
  readonly memory: Amount;
  /** The disk with pods' volumes and logs. */
  readonly disk: Amount;
  readonly inodes: Amount;
  readonly imageDisk: Amount;
  readonly imageInodes: Amount;
}

export type PressureCondition = "MemoryPressure" | "DiskPressure";

interface Threshold {
  readonly of: keyof Resources;
  readonly condition: PressureCondition;
  /** A pod's request for the resource. */
  readonly resource: "memory" | "ephemeral-storage" | "inodes";
  readonly least: (capacity: number) => number;
}

/** Upstream's names of the resources that a node can run low on. */
const SIGNALS: Readonly<Record<keyof Resources, string>> = {
  memory: "memory.available",
  disk: "nodefs.available",
  inodes: "nodefs.inodesFree",
  imageDisk: "imagefs.available",
  imageInodes: "imagefs.inodesFree",
};

export function signalOf({ of }: Pick<Threshold, "of">): string {
  return SIGNALS[of];
}

const MEMORY_RESERVE_BYTES = 100 * 2 ** 20;
const DISK_RESERVE = 0.1;

/** The first that is met is the one to act upon. */
const THRESHOLDS: readonly Threshold[] = [
  {
    of: "memory",
    condition: "MemoryPressure",
    resource: "memory",
    least: () => MEMORY_RESERVE_BYTES,
  },
  disk("disk", "ephemeral-storage", DISK_RESERVE),
  disk("imageDisk", "ephemeral-storage", 0.15),
  disk("inodes", "inodes", 0.05),
  disk("imageInodes", "inodes", 0.05),
];

function disk(of: keyof Resources, resource: Threshold["resource"], share: number): Threshold {
  return { of, condition: "DiskPressure", resource, least: (capacity) => capacity * share };
}

type Bytes = Readonly<Record<"memoryBytes" | "diskBytes", number>>;

/** Allocatable resources: without those that are reserved, or kept free by evictions. */
export function allocatableBytes({ memoryBytes, diskBytes }: Bytes, reserved: Bytes) {
  return {
    memory: Math.max(0, memoryBytes - reserved.memoryBytes - MEMORY_RESERVE_BYTES),
    disk: Math.max(0, Math.floor(diskBytes * (1 - DISK_RESERVE)) - reserved.diskBytes),
  };
}

/**
 * A condition remains for this time after its cause has ended, so that pods don't return
 * immediately.
 */
const CALM_MILLIS = 300_000;

/** When each condition was last seen, milliseconds since 1970. */
export type PressureHistory = ReadonlyMap<PressureCondition, number>;

export interface Pressure {
  readonly history: PressureHistory;
  readonly conditions: readonly PressureCondition[];
  /** Resources that are short now. */
  readonly short: Pick<Threshold, "of" | "condition" | "resource"> | null;
}

export function planPressure(
  resources: Resources,
  before: PressureHistory,
  nowMillis: number,
): Pressure {
  const met = THRESHOLDS.filter(({ of, least }) => {
    const { available, capacity } = resources[of];
    // Some file systems count no inodes.
    return capacity > 0 && available < least(capacity);
  });
  const history = new Map(before);
  for (const { condition } of met) history.set(condition, nowMillis);
  const conditions = [...history.keys()].filter((one) =>
    nowMillis - history.get(one)! < CALM_MILLIS
  );
  return { history, conditions, short: met[0] ?? null };
}

export interface PodUse {
  readonly pod: KubeObject;
  readonly memoryBytes: number;
  readonly diskBytes: number;
}

/** Pods that the cluster itself needs have this priority, or a higher one. */
export const CRITICAL_PRIORITY = 2_000_000_000;

/**
 * Selects the pod to evict: one that exceeds its requests, has the lowest priority, and uses the
 * most.
 * @returns null if only critical pods are left
 */
export function chooseVictim(
  uses: readonly PodUse[],
  resource: Threshold["resource"],
): { readonly pod: KubeObject; readonly ending: PodEnding } | null {
  const isMemory = resource === "memory";
  const ranked = uses.filter(({ pod }) => (pod.spec.priority ?? 0) < CRITICAL_PRIORITY)
    .map(({ pod, memoryBytes, diskBytes }) => {
      const used = isMemory ? memoryBytes : diskBytes;
      const asked = requested(pod, isMemory ? "memory" : "ephemeral-storage");
      return { pod, used, asked, priority: pod.spec.priority ?? 0 };
    })
    .sort((a, b) =>
      Number(b.used > b.asked) - Number(a.used > a.asked) || a.priority - b.priority ||
      (b.used - b.asked) - (a.used - a.asked)
    );
  if (ranked.length === 0) return null;
  const [{ pod, used, asked }] = ranked;
  const message = `The node was low on resource: ${resource}. ` +
    (used > asked
      ? `Pod ${pod.metadata.name} was using ${Math.ceil(used / 1024)}Ki, ` +
        `request is ${Math.ceil(asked / 1024)}Ki, has larger consumption of ${resource}. `
      : "");
  return { pod, ending: { ...evicted(message), isDisruption: true } };
}

/**
 * Without a grace period: a machine without memory can't wait.
 * @param signal the limit that the pod exceeded, as in metrics
 */
export function evicted(message: string, signal?: string): PodEnding {
  const ending = { reason: "Evicted", message, graceSeconds: 1 };
  return signal === undefined ? ending : { ...ending, signal };
}

function requested({ spec }: KubeObject, resource: string): number {
  return (spec.containers ?? []).reduce(
    (sum: number, { resources }: KubeObject["spec"]) =>
      sum + unitsOf(resources?.requests?.[resource] ?? resources?.limits?.[resource]),
    0,
  );
}

/** @returns why a machine under pressure doesn't take a pod; null = it does */
export function refusalUnderPressure(
  pod: KubeObject,
  conditions: readonly PressureCondition[],
): PodEnding | null {
  if (conditions.length === 0 || (pod.spec.priority ?? 0) >= CRITICAL_PRIORITY) return null;
  if (!conditions.includes("DiskPressure")) {
    const tolerates = (pod.spec.tolerations ?? []).some((one: KubeObject["spec"]) =>
      (!one.key && one.operator === "Exists") || one.key === "node.kubernetes.io/memory-pressure"
    );
    if (pod.status?.qosClass !== "BestEffort" || tolerates) return null;
  }
  return evicted(`The node had condition: [${conditions.join(" ")}]. `);
}
