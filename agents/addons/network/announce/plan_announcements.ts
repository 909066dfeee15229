/**
 * Plans one node's actions for the Leases of load balancers' addresses: which Leases to acquire,
 * renew or release, and which addresses to add or remove.
 */
import { readAddressLease } from "../../../api/address_lease.ts";
import type { KubeObject } from "../../../api/meta.ts";
import {
  type LeaderRecord,
  type Observed,
  planElection,
  resigned,
} from "../../../runtime/election/plan_leader.ts";

import { type Interface, interfaceFor } from "../../../machine/network_interfaces.ts";

/** Without a renewal for this time, another node takes the address. */
export const LEASE_SECONDS = 5;

export interface Placement {
  readonly address: string;
  readonly on: Interface;
}

export interface SeenLease {
  readonly lease: KubeObject;
  readonly observed: Observed;
}

export interface LeaseWrite {
  readonly lease: KubeObject;
  readonly record: LeaderRecord;
  /** Address and interface after this write; null = the node releases the address. */
  readonly placement: Placement | null;
}

export interface NodeView {
  readonly identity: string;
  readonly interfaces: readonly Interface[];
  /** True if this node forwards external clients to an endpoint of the Service. */
  readonly serves: (service: string) => boolean;
  readonly nowMillis: number;
  /** The same time in the format MicroTime. */
  readonly now: string;
}

/** @returns Leases to write; those that other nodes renew are left alone */
export function planAnnouncements(
  seen: readonly SeenLease[],
  { identity, interfaces, serves, nowMillis, now }: NodeView,
): readonly LeaseWrite[] {
  return seen.flatMap(({ lease, observed }): readonly LeaseWrite[] => {
    const wanted = readAddressLease(lease);
    if (wanted === null || observed.record === null) return [];
    const on = serves(wanted.service) ? interfaceFor(wanted.address, interfaces) : null;
    if (on === null) {
      const isOurs = observed.record.holder === identity;
      return isOurs ? [{ lease, record: resigned(observed.record, now), placement: null }] : [];
    }
    const candidate = { identity, durationSeconds: LEASE_SECONDS };
    const action = planElection(candidate, observed, { nowMillis, now });
    if (action.kind === "wait") return [];
    return [{ lease, record: action.record, placement: { address: wanted.address, on } }];
  });
}
