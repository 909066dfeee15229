/** The nodes that a policy has switched off. They stay in the table, and allow no pods. */
import type { SimulationHost } from "./host.ts";
import type { Power } from "./queue_policy.ts";
import type { Allocator } from "./allocation/allocator.ts";

export class NodePower {
  readonly #allocator: Allocator;
  readonly #host: SimulationHost;
  /** The end of each boot, the earliest first. */
  readonly #boots = new Map<string, number>();

  constructor(allocator: Allocator, host: SimulationHost) {
    this.#allocator = allocator;
    this.#host = host;
  }

  /** The next end of a boot; Infinity = none. */
  get nextMillis(): number {
    return this.#boots.size === 0 ? Infinity : this.#boots.values().next().value!;
  }

  of(name: string): Power {
    if (!this.#allocator.timelines.switchedOff.has(name)) return "on";
    return this.#boots.has(name) ? "booting" : "off";
  }

  switchOff(name: string): void {
    if (this.of(name) === "off") return;
    if (!this.#boots.delete(name)) this.#close(name);
    this.#host.onPower(name, "off");
  }

  switchOn(name: string, nowMillis: number): void {
    if (this.of(name) !== "off") return;
    if (this.#host.bootMillis === 0) return this.#open(name);
    this.#boots.set(name, nowMillis + this.#host.bootMillis);
    this.#host.onPower(name, "booting");
  }

  /** @returns the nodes that have booted until a time */
  finishBoots(nowMillis: number): string[] {
    const names = [...this.#boots.keys()].filter((name) => this.#boots.get(name)! <= nowMillis);
    for (const name of names) {
      this.#boots.delete(name);
      this.#open(name);
    }
    return names;
  }

  /** The host has replaced or removed the row of a node. */
  nodeChanged(name: string): void {
    if (this.of(name) === "on") return;
    if (this.#allocator.table.rowOf(name) >= 0) return this.#close(name);
    this.#allocator.timelines.switchedOff.delete(name);
    this.#boots.delete(name);
  }

  #close(name: string): void {
    this.#allocator.timelines.switchedOff.set(name, this.#allow(name, 0));
  }

  #open(name: string): void {
    const { switchedOff } = this.#allocator.timelines;
    this.#allow(name, switchedOff.get(name)!);
    switchedOff.delete(name);
    this.#host.onPower(name, "on");
  }

  /** @returns the number of pods that the node allowed before */
  #allow(name: string, allowedPods: number): number {
    const { table } = this.#allocator;
    const node = table.nodes[table.rowOf(name)]!;
    table.setNode({ ...node, allowedPods });
    return node.allowedPods;
  }
}
