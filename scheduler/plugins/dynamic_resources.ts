/**
 * DynamicResources: places a pod where the devices of its claims are or can be allocated, and
 * reserves them there. Evicting pods frees no claim, so preemption never helps against its verdicts.
 * Source: Kubernetes v1.36 scheduler plugin DynamicResources.
 */

import type { ClusterEvent } from "../rows/cluster_event.ts";
import {
  type Allocation,
  type ClaimRow,
  isUsableOn,
  MAX_ALTERNATIVES,
  MAX_CONSUMERS,
} from "../devices/device_row.ts";
import type { ExtendedNeeds } from "../devices/extended_resources.ts";
import type { DeviceLedger } from "../devices/ledger.ts";
import type { NodeTable } from "../rows/node_table.ts";
import { FEASIBLE, UNRESOLVABLE } from "./plugin.ts";
import type { Cycle, FilterRun, Plugin, Rejection } from "./plugin.ts";
import type { PodRow } from "../rows/pod_row.ts";

export const DYNAMIC_RESOURCES = "DynamicResources";

const UNAVAILABLE = "resourceclaim not available on the node";
const CANNOT_ALLOCATE = "cannot allocate all claims";
const STALE = "cannot schedule extended resource claim";
const CANNOT_FIT = "cannot fit resource";
const NOTHING_TO_DEALLOCATE = { idleClaim: "", message: "no new claims to deallocate" };

/** The state of a pod's claims, independent of the node. */
interface Wanted {
  readonly open: readonly ClaimRow[];
  readonly allocated: readonly { readonly claim: ClaimRow; readonly allocation: Allocation }[];
  /** Extended resources that devices must provide, null = none. */
  readonly extended: ExtendedNeeds | null;
  /** A reason that holds on every node, "" = none. */
  readonly refusal: string;
}

/**
 * The result for one node: "" and the allocations of the pending claims, or the reason for
 * rejection.
 */
interface NodeResult {
  readonly reason: string;
  readonly allocations: readonly Allocation[];
}

function inspect(ledger: DeviceLedger, pod: PodRow, timeoutMs: number): Wanted | Rejection {
  const open: ClaimRow[] = [];
  const allocated: { claim: ClaimRow; allocation: Allocation }[] = [];
  for (const key of pod.template.spec.devices.claims) {
    const state = ledger.stateOf(key, pod);
    switch (state.kind) {
      case "missing":
        return { reject: `resourceclaim.resource.k8s.io "${nameOf(key)}" not found` };
      case "underWay":
        return { reject: `resource claim ${key} is in the process of being allocated` };
      case "allocated": {
        const { reservedFor } = state.claim;
        if (!reservedFor.includes(pod.uid) && reservedFor.length >= MAX_CONSUMERS) {
          return { reject: "resourceclaim in use" };
        }
        allocated.push(state);
        break;
      }
      case "open": {
        const fault = faultOf(ledger, state.claim);
        if (fault !== "") return { reject: fault };
        open.push(state.claim);
      }
    }
  }
  const isGivenUp = allocated.some(({ claim }) => ledger.isGivenUp(claim, timeoutMs));
  const refusal = ledger.staleClaim(pod) !== "" ? STALE : isGivenUp ? UNAVAILABLE : "";
  return { open, allocated, extended: ledger.extendedNeeds(pod), refusal };
}

function nameOf(key: string): string {
  return key.slice(key.indexOf("/") + 1);
}

/** @returns why a claim can be allocated nowhere, "" when it might be. */
function faultOf(ledger: DeviceLedger, { key, requests, unsupported }: ClaimRow): string {
  if (unsupported !== "") return `resource claim ${key}: ${unsupported}`;
  for (const { alternatives } of requests) {
    for (const { name, className } of alternatives) {
      if (ledger.hasClass(className)) continue;
      return `request ${name}: device class ${className} does not exist`;
    }
  }
  return "";
}

/** Searches each node once, for filter and score. */
class NodeResults {
  readonly #ledger: DeviceLedger;
  readonly #table: NodeTable;
  readonly #wanted: Wanted;
  readonly #byRow = new Map<number, NodeResult>();

  constructor(ledger: DeviceLedger, table: NodeTable, wanted: Wanted) {
    this.#ledger = ledger;
    this.#table = table;
    this.#wanted = wanted;
  }

  of(row: number): NodeResult {
    let result = this.#byRow.get(row);
    if (result === undefined) this.#byRow.set(row, result = this.#ask(row));
    return result;
  }

  #ask(row: number): NodeResult {
    const node = this.#table.nodes[row];
    const { open, allocated, extended, refusal } = this.#wanted;
    let allocations: readonly Allocation[] = [];
    if (node === undefined) return { reason: CANNOT_ALLOCATE, allocations };
    if (refusal === STALE) return { reason: STALE, allocations };
    const need = extended?.on(node);
    if (need?.kind === "unfit") return { reason: CANNOT_FIT, allocations };
    const claims = need?.kind === "claim" ? [...open, need.claim.row] : open;
    if (claims.length > 0) {
      const outcome = this.#ledger.tryOn(claims, node);
      if (outcome.kind === "none") return { reason: CANNOT_ALLOCATE, allocations };
      if (outcome.kind === "problem") return { reason: outcome.reason, allocations };
      allocations = outcome.allocations;
    }
    if (refusal !== "") return { reason: refusal, allocations };
    const isReachable = allocated.every(({ allocation }) => isUsableOn(allocation, node));
    return { reason: isReachable ? "" : UNAVAILABLE, allocations };
  }
}

/**
 * @returns the preference of the chosen alternatives by their position in the lists; more is better
 */
function preference(claim: ClaimRow, { devices }: Allocation): number {
  let sum = 0;
  for (const { isList, alternatives } of claim.requests) {
    if (!isList) continue;
    const chosen = alternatives.findIndex(({ name }) => devices.some((it) => it.request === name));
    if (chosen >= 0) sum += MAX_ALTERNATIVES - chosen;
  }
  return sum;
}

function filterOf(results: NodeResults): FilterRun {
  const texts: string[] = [];
  const detailOf = (reason: string) => {
    const known = texts.indexOf(reason);
    return known >= 0 ? known + 1 : texts.push(reason);
  };
  return {
    local: false,
    filter(verdicts, { from, to }, mark) {
      for (let row = from; row < to; row++) {
        if (verdicts[row] !== FEASIBLE) continue;
        const { reason } = results.of(row);
        if (reason !== "") verdicts[row] = mark | UNRESOLVABLE | detailOf(reason);
      }
    },
    reasons: (detail) => [texts[detail - 1]],
  };
}

/**
 * @param ledger shared by all profiles; it includes recent reservations
 * @param timeoutMs how long the devices of a claim may take to be ready
 */
export function createDynamicResources(ledger: DeviceLedger, timeoutMs: number): Plugin {
  /** The last cycle, so that the score does not repeat the searches of the filter. */
  let last:
    | { readonly cycle: Cycle; readonly wanted: Wanted; readonly results: NodeResults }
    | null = null;

  function prepare(cycle: Cycle): { wanted: Wanted; results: NodeResults } | Rejection {
    if (last?.cycle === cycle) return last;
    const wanted = inspect(ledger, cycle.pod, timeoutMs);
    if ("reject" in wanted) return wanted;
    last = { cycle, wanted, results: new NodeResults(ledger, cycle.table, wanted) };
    return last;
  }

  return {
    name: DYNAMIC_RESOURCES,
    gate: ({ devices }) => devices.rejection === "" ? null : devices.rejection,
    prepareFilter(cycle) {
      if (!ledger.isAskedBy(cycle.pod)) return null;
      const prepared = prepare(cycle);
      return "reject" in prepared ? prepared : filterOf(prepared.results);
    },
    prepareScore(cycle) {
      if (cycle.spec.devices.claims.length === 0) return null;
      const prepared = prepare(cycle);
      if ("reject" in prepared) return null;
      const { wanted: { open, allocated }, results } = prepared;
      const claims = [...open, ...allocated.map(({ claim }) => claim)];
      if (!claims.some(({ requests }) => requests.some(({ isList }) => isList))) return null;
      const fixed = allocated.reduce((sum, it) => sum + preference(it.claim, it.allocation), 0);
      return {
        local: false,
        normalise: "max",
        score(out, verdicts, { from, to }) {
          for (let row = from; row < to; row++) {
            if (verdicts[row] !== FEASIBLE) continue;
            const { allocations } = results.of(row);
            out[row] = open.reduce(
              (sum, claim, index) => sum + preference(claim, allocations[index]),
              fixed,
            );
          }
        },
      };
    },
    hint: (pod, event) => isHelpful(pod, event),
    reserve(pod, nodeName, table) {
      if (ledger.isAskedBy(pod)) ledger.reserve(pod, table.nodes[table.rowOf(nodeName)]!);
      return pod;
    },
    unreserve: (uid) => ledger.release(uid),
    postFilter(pod, table, isRejector) {
      if (!isRejector && !ledger.isAskedBy(pod)) return NOTHING_TO_DEALLOCATE;
      const idleClaim = isRejector ? ledger.idleClaim(pod, table.nodes, timeoutMs) : "";
      return { idleClaim, message: ledger.wordsOn(pod, idleClaim) };
    },
  };
}

function isHelpful({ uid, template: { spec } }: PodRow, event: ClusterEvent): boolean {
  switch (event.resource) {
    case "node":
      return event.change === "add" || event.change === "labels" || event.change === "allocatable";
    case "devices":
      return true;
    case "claim":
      // Devices freed by another claim don't help a pod whose claim is missing.
      return spec.devices.rejection === "" &&
        (event.freed || (!event.isUntouched && spec.devices.claims.includes(event.key)));
    case "pod":
      return event.change === "generatedClaims" && event.after?.uid === uid &&
        spec.devices.rejection === "";
    default:
      return false;
  }
}
