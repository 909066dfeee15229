/**
 * The score of VolumeBinding: a curve over the share of the storage that a pod's waiting claims
 * would use on a node, averaged over storage classes. Existing volumes count if the node has one
 * for any claim, otherwise the CSIStorageCapacity for new ones.
 * Source: Score of the Kubernetes v1.37 scheduler plugin VolumeBinding.
 */

import type { NodeTable } from "../rows/node_table.ts";
import type { ClaimSupply, NodeTerm, VolumeNeeds } from "../rows/pod_row.ts";
import { keepAnyTerm } from "../rows/selector.ts";
import type { ShapePoint } from "./allocation.ts";
import type { ScoreRun } from "./plugin.ts";

/** Prefers the nodes with the most free storage. */
export const MAX_FREE_STORAGE: readonly ShapePoint[] = [
  { utilization: 0, score: 10 },
  { utilization: 100, score: 0 },
];

/** The size of a row without an offer. */
const NONE = -1;

interface Offer {
  readonly bytes: number;
  /** Nodes that match any of them reach it; none = all nodes. */
  readonly terms: readonly NodeTerm[];
}

/** The capacity available to a claim on each row, in bytes. */
interface ClaimColumns {
  readonly supply: ClaimSupply;
  /** The smallest volume, which is the one that would be bound. */
  readonly volumes: Float64Array;
  /** The largest pool. */
  readonly pools: Float64Array;
}

/** @param order 1 = the largest offer of a row counts, -1 = the smallest */
function sizesByRow(table: NodeTable, offers: readonly Offer[], order: 1 | -1): Float64Array {
  const sizes = new Float64Array(table.rows).fill(NONE);
  const reached = new Uint8Array(table.rows);
  const bySize = [...Map.groupBy(offers, ({ bytes }) => bytes)].sort(([a], [b]) => order * (a - b));
  for (const [bytes, equal] of bySize) {
    reached.fill(1);
    if (equal.every(({ terms }) => terms.length > 0)) {
      keepAnyTerm(table, equal.flatMap(({ terms }) => terms), reached, { from: 0, to: table.rows });
    }
    for (let row = 0; row < sizes.length; row++) if (reached[row] === 1) sizes[row] = bytes;
  }
  return sizes;
}

export function volumeScoreRun(
  table: NodeTable,
  { supplies = [], waitingTerms }: VolumeNeeds,
  curve: (utilization: number) => number,
): ScoreRun {
  const claims = supplies.map((supply, index): ClaimColumns => {
    const volumes = supply.volumeBytes.map((bytes, at) => ({
      bytes,
      terms: waitingTerms[index][at],
    }));
    const pools = supply.pools.map(({ bytes, selector }) => ({
      bytes,
      terms: selector.length === 0 ? [] : [{ expressions: selector, fields: [] }],
    }));
    return { supply, volumes: sizesByRow(table, volumes, -1), pools: sizesByRow(table, pools, 1) };
  });
  const classes = [...Map.groupBy(claims, ({ supply }) => supply.storageClass).values()];
  return {
    local: true,
    normalise: "none",
    score(out, _verdicts, { from, to }) {
      for (let row = from; row < to; row++) {
        const isStatic = claims.some(({ volumes }) => volumes[row] !== NONE);
        let sum = 0;
        let count = 0;
        for (const ofClass of classes) {
          const utilization = utilizationOf(ofClass, row, isStatic);
          if (utilization === null) continue;
          sum += curve(utilization);
          count++;
        }
        out[row] = count === 0 ? 0 : Math.round(sum / count);
      }
    },
  };
}

/** @returns 0..100; null if the row has nothing for these claims of one class */
function utilizationOf(
  claims: readonly ClaimColumns[],
  row: number,
  isStatic: boolean,
): number | null {
  let requested = 0;
  let capacity: number | null = null;
  for (const { supply, volumes, pools } of claims) {
    const bytes = isStatic ? volumes[row] : pools[row];
    if (bytes === NONE) continue;
    requested += supply.requestBytes;
    // New volumes of one class share their pool.
    capacity = isStatic ? (capacity ?? 0) + bytes : bytes;
  }
  if (capacity === null) return null;
  return requested >= capacity ? 100 : Math.floor(100 * requested / capacity);
}
