/**
 * Upgrades the machines of a simulated cluster, and raises its storage version, also when it is
 * too early for that.
 */
import { Violation } from "../checks/history.ts";
import type { Machine } from "./machine.ts";
import type { SimRandom } from "./random.ts";
import type { World } from "./world.ts";

const CHANGE_MILLIS = 6_000;

export class Upgrader {
  readonly #world: World;
  readonly #random: SimRandom;
  #busy = false;
  #isClosed = false;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random("upgrader");
  }

  /** Takes the next step of an upgrade. */
  step(): void {
    const { inUse, running } = this.#world;
    if (this.#busy || running.length === 0) return;
    const through = this.#random.pick(running);
    const earlier = inUse.filter(({ release }) => release.isEarlier);
    if (earlier.length > 0 && (through.release.isEarlier || this.#random.chance(0.7))) {
      return this.#install(earlier.filter((_, i) => i === 0 || this.#random.chance(0.6)));
    }
    this.#busy = true;
    this.#raise(through).catch((error) => this.#world.fail(error))
      .finally(() => this.#busy = false);
  }

  /** Every machine gets the current release, as one of an earlier release can't always follow. */
  close(): void {
    this.#isClosed = true;
    this.#install(this.#world.machines.filter(({ release }) => release.isEarlier));
  }

  async #raise(through: Machine): Promise<void> {
    const world = this.#world;
    const { member, versions } = through.opened!;
    const earlier = world.inUse.filter(({ id, release }) =>
      release.isEarlier && id !== null && member.membership.get(id) !== undefined
    );
    // A member that crashes meanwhile never responds.
    const late = new Promise<null>((end) => world.queue.after(2 * CHANGE_MILLIS, () => end(null)));
    const outcome = await Promise.race([versions.raise(CHANGE_MILLIS), late]);
    world.trace(`upgrader: raising through ${through.name}: ${outcome?.kind}`);
    if (outcome?.kind !== "changed" || this.#isClosed) return;
    const ignored = earlier.find(({ id }) => member.membership.get(id!) !== undefined);
    if (ignored !== undefined) {
      throw new Violation(`the version was confirmed without ${ignored.name}`);
    }
    world.coverage.versionsRaised++;
  }

  #install(machines: readonly Machine[]): void {
    for (const machine of machines) {
      machine.kill();
      machine.release.isEarlier = false;
      machine.start();
    }
  }
}
