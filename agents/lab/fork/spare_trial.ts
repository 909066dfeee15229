/**
 * Starts the temporary fork of the next `advise fit` or `apply` while the process is idle. That start
 * is most of the time of an answer. A process has at most one, because it takes as much memory as a
 * running fork.
 */
import { decodeShared } from "../../apiserver/cache/stored_reading.ts";
import type { Cancel, Clock } from "../../machine/clock.ts";
import type { Fork } from "./fork.ts";
import { type Entry, type Image, withoutEvents } from "./image.ts";

/** The commands of a script follow each other sooner, and are not delayed. */
export const IDLE_MILLIS = 500;
/** Number of objects that are decoded at a time; a request waits for them for a few milliseconds. */
const SLICE = 200;

interface Spare {
  readonly parent: Fork;
  /** `revision` is that of the parent; null = it did not start. */
  readonly trial: Promise<{ readonly revision: number; readonly fork: Fork } | null>;
}

export class SpareTrial {
  readonly #clock: Clock;
  #wanted: Fork | null = null;
  #spare: Spare | null = null;
  #undecoded: Iterator<[string, Entry]> | null = null;
  #requests = 0;
  #cancel: Cancel = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts one for this fork in the next pause between requests. */
  plan(parent: Fork): void {
    // The program of a policy starts only on request.
    this.#wanted = typeof parent.origin.policy === "object" ? null : parent;
    this.#wait();
  }

  /** As `plan`, for a new fork: until then, decodes its objects whenever no request is running. */
  prepare(parent: Fork): void {
    this.#undecoded = parent.start.entries.entries();
    this.plan(parent);
  }

  /** Starts none until the request has ended. */
  async during<T>(request: () => Promise<T>): Promise<T> {
    this.#requests++;
    this.#cancel();
    try {
      return await request();
    } finally {
      this.#requests--;
      this.#wait();
    }
  }

  /**
   * @param image the current state of the parent
   * @returns a fork of that state, which the caller closes
   */
  async take(parent: Fork, image: Image): Promise<Fork> {
    const trial = await this.#remove(parent);
    const isCurrent = trial?.revision === image.revision &&
      trial.fork.nowMillis === image.nowMillis;
    if (isCurrent) return trial.fork;
    await trial?.fork.close();
    return parent.from(withoutEvents(image));
  }

  /** Closes the one of this fork, and starts no other. */
  async discard(parent: Fork): Promise<void> {
    if (this.#wanted === parent) {
      this.#wanted = this.#undecoded = null;
      this.#cancel();
    }
    await (await this.#remove(parent))?.fork.close();
  }

  #remove(parent: Fork): Spare["trial"] | null {
    const spare = this.#spare;
    if (spare?.parent !== parent) return null;
    this.#spare = null;
    return spare.trial;
  }

  #wait(): void {
    this.#cancel();
    const parent = this.#wanted;
    if (parent === null || this.#requests > 0) return;
    let cancelSlice: Cancel = () => {};
    const decodeLater = () => {
      cancelSlice = this.#clock.after(0, () => this.#decodeSlice() && decodeLater());
    };
    if (this.#undecoded !== null) decodeLater();
    const cancelStart = this.#clock.after(IDLE_MILLIS, () => {
      this.#wanted = this.#undecoded = null;
      // After a failure the question starts another fork, and reports the error.
      this.#spare = { parent, trial: start(parent, this.#spare).catch(() => null) };
    });
    this.#cancel = () => [cancelSlice, cancelStart].forEach((cancel) => cancel());
  }

  /** @returns true if there can be more objects */
  #decodeSlice(): boolean {
    for (let count = 0; count < SLICE && this.#undecoded !== null; count++) {
      const { done, value } = this.#undecoded.next();
      if (done) this.#undecoded = null;
      else decodeShared(value[0], value[1].value, value[1].modRevision);
    }
    return this.#undecoded !== null;
  }
}

async function start(parent: Fork, replaced: Spare | null): Spare["trial"] {
  await (await replaced?.trial)?.fork.close();
  const image = await parent.image();
  const fork = parent.from(withoutEvents(image));
  try {
    await fork.advance(0);
    return { revision: image.revision, fork };
  } catch (error) {
    await fork.close();
    throw error;
  }
}
