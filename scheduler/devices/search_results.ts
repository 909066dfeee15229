/**
 * Results of searches by row, for pods whose claims request the same. A row is searched again after
 * its node or the devices that it reaches have changed.
 */

import type { NodeRow } from "../rows/node_row.ts";
import type { NodeTable } from "../rows/node_table.ts";
import type { ContainerDemand } from "../rows/pod_row.ts";
import type { ClaimRow } from "./device_row.ts";

/** Different requests whose results are kept; the one that was used least recently is dropped. */
const MAX_SHAPES = 256;
/** Rows times shapes: 12 MB. */
const MAX_CELLS = 1024 * 1024;

export class RowResults {
  /** The node that each result is for; undefined = there is no result. */
  readonly nodes: (NodeRow | undefined)[] = [];
  readonly results: number[] = [];
  /** Names of nodes whose devices have changed. */
  readonly stale: Set<string> = new Set();
}

/** @internal */
export class SearchResults {
  readonly #byShape = new Map<string, RowResults>();

  /** @param nodeName the node whose devices have changed; "" = any node */
  forget(nodeName: string): void {
    if (nodeName === "") return this.#byShape.clear();
    for (const [shape, { stale, nodes }] of this.#byShape) {
      if (stale.add(nodeName).size > nodes.length) this.#byShape.delete(shape);
    }
  }

  /**
   * @param containers those whose extended resources devices provide
   * @returns the results that still hold, for the caller to complete
   */
  of(
    table: NodeTable,
    claims: readonly ClaimRow[],
    containers: readonly ContainerDemand[],
  ): RowResults {
    const shape = shapeOf(claims, containers);
    const known = this.#byShape.get(shape) ?? new RowResults();
    this.#byShape.delete(shape);
    for (const oldest of this.#byShape.keys()) {
      if (this.#byShape.size < Math.min(MAX_SHAPES, MAX_CELLS / table.rows)) break;
      this.#byShape.delete(oldest);
    }
    this.#byShape.set(shape, known);
    while (known.nodes.length < table.rows) {
      known.nodes.push(undefined);
      known.results.push(0);
    }
    for (const name of known.stale) {
      // A node that is absent may return to its row as the same object.
      const row = table.rowOf(name);
      const at = row >= 0 ? row : known.nodes.findIndex((node) => node?.name === name);
      if (at >= 0) known.nodes[at] = undefined;
    }
    known.stale.clear();
    return known;
  }
}

function shapeOf(claims: readonly ClaimRow[], containers: readonly ContainerDemand[]): string {
  return JSON.stringify(
    [claims.map(({ requests, constraints }) => [requests, constraints]), containers],
    (_, value) =>
      value instanceof Map ? [...value] : typeof value === "bigint" ? `${value}` : value,
  );
}
