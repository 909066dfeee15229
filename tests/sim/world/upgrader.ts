/**
 * Changes the releases of a simulated cluster's machines and its storage version, also when it is
 * too early for that.
 */
import type { StorageVersion } from "../../../store/mvcc/storage_version.ts";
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

  /** Takes the next step of an upgrade, or of the way back. */
  step(): void {
    const { inUse, running } = this.#world;
    if (this.#busy || running.length === 0) return;
    const through = this.#random.pick(running);
    const earlier = inUse.filter(({ release }) => release.isEarlier);
    if (earlier.length > 0 && (through.release.isEarlier || this.#random.chance(0.7))) {
      return this.#install(earlier.filter((_, i) => i === 0 || this.#random.chance(0.6)), false);
    }
    const version = through.opened!.member.machine.storageVersion === 1 ? 2 : 1;
    this.#busy = true;
    this.#change(through, version).catch((error) => this.#world.fail(error))
      .finally(() => this.#busy = false);
  }

  /** Every machine gets the current release, as one of an earlier release can't always follow. */
  close(): void {
    this.#isClosed = true;
    this.#install(this.#world.machines.filter(({ release }) => release.isEarlier), false);
  }

  async #change(through: Machine, version: StorageVersion): Promise<void> {
    const world = this.#world;
    const { member, versions } = through.opened!;
    const earlier = world.inUse.filter(({ id, release }) =>
      release.isEarlier && id !== null && member.membership.get(id) !== undefined
    );
    // A member that crashes meanwhile never responds.
    const late = new Promise<null>((end) => world.queue.after(2 * CHANGE_MILLIS, () => end(null)));
    const outcome = await Promise.race([versions.change(version, CHANGE_MILLIS), late]);
    world.trace(`upgrader: version ${version} through ${through.name}: ${outcome?.kind}`);
    if (outcome?.kind !== "changed" || this.#isClosed) return;
    const ignored = earlier.find(({ id }) => member.membership.get(id!) !== undefined);
    if (ignored !== undefined) {
      throw new Violation(`version ${version} was confirmed without ${ignored.name}`);
    }
    world.coverage[version === 1 ? "versionsLowered" : "versionsRaised"]++;
    if (version === 1) this.#install(world.inUse.filter(() => this.#random.chance(0.5)), true);
  }

  /** An earlier release does not start on newer files; its machine keeps the current one. */
  #install(machines: readonly Machine[], isEarlier: boolean): void {
    for (const machine of machines) {
      machine.kill();
      machine.release.isEarlier = isEarlier && !machine.release.hasNewerFiles();
      if (machine.release.isEarlier) this.#world.coverage.downgrades++;
      machine.start();
    }
  }
}
