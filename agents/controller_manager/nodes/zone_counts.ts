/** PURE. Counts the ready and the lost nodes of each zone, one node at a time. */

export interface ZoneCount {
  readonly ready: number;
  readonly lost: number;
}

interface Tally {
  readonly zone: string;
  ready: number;
  lost: number;
}

interface Counted {
  readonly tally: Tally;
  readonly state: keyof ZoneCount;
}

export class ZoneCounts {
  readonly #zones = new Map<string, Tally>();
  readonly #nodes = new Map<string, Counted>();

  /** The zones that have nodes, by name. */
  get zones(): ReadonlyMap<string, ZoneCount> {
    return this.#zones;
  }

  /** Adds a node, or replaces its earlier zone and state. */
  set(node: string, zone: string, state: keyof ZoneCount): void {
    const known = this.#nodes.get(node);
    if (known?.state === state && known.tally.zone === zone) return;
    this.delete(node);
    const tally = this.#zones.get(zone) ?? { zone, ready: 0, lost: 0 };
    tally[state]++;
    this.#zones.set(zone, tally);
    this.#nodes.set(node, { tally, state });
  }

  delete(node: string): void {
    const known = this.#nodes.get(node);
    if (known === undefined) return;
    const { tally, state } = known;
    tally[state]--;
    if (tally.ready + tally.lost === 0) this.#zones.delete(tally.zone);
    this.#nodes.delete(node);
  }
}
