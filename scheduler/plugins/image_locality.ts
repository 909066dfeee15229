/**
 * ImageLocality: favours nodes that already hold the pod's images, the larger the better, damped
 * for images that few nodes hold so that pods don't pile up there.
 * Source: Kubernetes v1.36 scheduler plugin ImageLocality.
 */

import type { NodeTable } from "../rows/node_table.ts";
import type { PodSpecRow } from "../rows/pod_row.ts";
import { copyRows, MAX_NODE_SCORE } from "./plugin.ts";
import type { Plugin } from "./plugin.ts";

const MEGABYTE = 1024 * 1024;
const LEAST_BYTES = 23 * MEGABYTE;
const MAX_BYTES_PER_CONTAINER = 1000 * MEGABYTE;

/** @returns 0..100 for the damped bytes of images present. */
export function imageScore(bytes: number, containerCount: number): number {
  const most = MAX_BYTES_PER_CONTAINER * containerCount;
  const clamped = Math.min(Math.max(bytes, LEAST_BYTES), most);
  return Math.floor((MAX_NODE_SCORE * (clamped - LEAST_BYTES)) / (most - LEAST_BYTES));
}

/** @returns `Uint8Array[rows]` of scores */
function scoreImages(table: NodeTable, { images, containerCount }: PodSpecRow): Uint8Array {
  const bytes = new Float64Array(table.rows);
  for (const name of images) {
    const rows = table.images.get(name);
    if (rows === undefined) continue;
    const spread = rows.size / table.nodeCount;
    rows.forEach((sizeBytes, row) => bytes[row] += Math.floor(sizeBytes * spread));
  }
  const scores = new Uint8Array(table.rows);
  for (let row = 0; row < scores.length; row++) {
    if (bytes[row] !== 0) scores[row] = imageScore(bytes[row], containerCount);
  }
  return scores;
}

export function createImageLocality(): Plugin {
  return {
    name: "ImageLocality",
    prepareScore({ table, spec }) {
      // Without any image held anywhere every node scores 0, which changes no order.
      if (!spec.images.some((name) => table.images.has(name))) return null;
      const key = JSON.stringify(["images", spec.images, spec.containerCount]);
      const scores = table.derived.get(key, () => scoreImages(table, spec));
      return {
        local: true,
        normalise: "none",
        score: (out, _verdicts, range) => copyRows(scores, out, range),
      };
    },
  };
}
