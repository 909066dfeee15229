/** The objects of every built-in API group as TypeScript types, generated from upstream's tables. */
import type { KubeObject } from "./meta.ts";

export type * from "./schema/generated/core_v1.ts";
export type * from "./schema/generated/apps_v1.ts";
export type * from "./schema/generated/autoscaling_v2.ts";
export type * from "./schema/generated/batch_v1.ts";
export type * from "./schema/generated/certificates_v1.ts";
export type * from "./schema/generated/coordination_v1.ts";
export type * from "./schema/generated/discovery_v1.ts";
export type * from "./schema/generated/networking_v1.ts";
export type * from "./schema/generated/policy_v1.ts";
export type * from "./schema/generated/rbac_v1.ts";
export type * from "./schema/generated/resource_v1.ts";
export type * from "./schema/generated/scheduling_v1.ts";
export type * from "./schema/generated/scheduling_v1beta1.ts";
export type * from "./schema/generated/storage_v1.ts";
// Names that exist in two groups: these are the types that components use.
export type { TypedLocalObjectReference } from "./schema/generated/core_v1.ts";
export type { EndpointPort } from "./schema/generated/discovery_v1.ts";
export type { PriorityClass } from "./schema/generated/scheduling_v1.ts";
export type { ResourceClaim } from "./schema/generated/resource_v1.ts";

/** Fields that the conditions of all kinds share. */
export interface StatusCondition {
  type: string;
  /** True, False or Unknown. */
  status: string;
  reason?: string;
  message?: string;
  lastTransitionTime?: string | null;
  lastUpdateTime?: string | null;
  lastHeartbeatTime?: string | null;
}

/** Amounts by resource name: `{ cpu: "250m", memory: 1048576 }`. */
export type Quantities = Readonly<Record<string, string | number>>;

/**
 * Services, controllers and other kinds that select pods; the selector's type depends on the kind.
 */
export interface Selecting extends KubeObject {
  spec?: { selector?: unknown };
}
