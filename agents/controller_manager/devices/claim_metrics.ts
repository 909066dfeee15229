/**
 * Metrics of ResourceClaims. Like upstream's, they are absent until there is a claim.
 * Source: pkg/controller/resourceclaim/metrics (v1.37).
 */
import type { KubeObject } from "../../api/meta.ts";
import type { ResourceClaim } from "../../api/schema/generated/resource_v1.ts";
import { formatMetric } from "../../runtime/metrics/metrics_text.ts";
import { Counter } from "../../runtime/metrics/series.ts";

const PREFIX = "dynamic_resource_allocation_";

export class ClaimMetrics {
  #creates: Counter | undefined;

  /** Counts an attempt to create the claim of a pod. */
  readonly onCreate = (claim: KubeObject, hasSucceeded: boolean): void => {
    this.#creates ??= new Counter(
      `${PREFIX}resourceclaim_creates_total`,
      "Attempts to create ResourceClaims, by admin access, owner and result.",
    );
    const owner = 'owner_api_group="",owner_api_kind="Pod"';
    const status = hasSucceeded ? "success" : "failure";
    this.#creates.add(`${accessOf(claim as ResourceClaim)},${owner},status="${status}"`);
  };

  lines(claims: readonly ResourceClaim[]): string[] {
    const samples = [...Map.groupBy(claims, labelsOf)]
      .map(([labels, { length }]) => ({ labels, value: length }));
    const help = "ResourceClaims, by admin access, allocation and source.";
    const metric = { name: `${PREFIX}resource_claims`, type: "gauge", help } as const;
    return [
      ...this.#creates?.lines() ?? [],
      ...claims.length > 0 ? formatMetric(metric, samples) : [],
    ];
  }
}

function accessOf({ spec }: ResourceClaim): string {
  const isAdmin = spec.devices?.requests?.some(({ exactly }) => exactly?.adminAccess) ?? false;
  return `admin_access="${isAdmin}"`;
}

function labelsOf(claim: ResourceClaim): string {
  const { annotations = {} } = claim.metadata;
  const source = annotations["resource.kubernetes.io/extended-resource-claim"] === "true"
    ? "extended_resource"
    : annotations["resource.kubernetes.io/pod-claim-name"]
    ? "resource_claim_template"
    : "";
  return `${accessOf(claim)},allocated="${
    claim.status?.allocation !== undefined
  }",source="${source}"`;
}
