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
/** kubectl sends its requests sooner. Starting only an API server delays a request little. */
export const OPEN_MILLIS = 50;
/** Time for which objects are decoded at once; a request waits for its end. */
const SLICE_MILLIS = 15;

interface Trial {
  /** Of the parent. */
  readonly revision: number;
  readonly fork: Fork;
}

interface Spare {
  readonly parent: Fork;
  /** null = it did not start. */
  readonly trial: Promise<Trial | null>;
}

export class SpareTrial {
  readonly #clock: Clock;
  #wanted: Fork | null = null;
  #spare: Spare | null = null;
  #undecoded: Iterator<[string, Entry]> | null = null;
  /** True until the API server of the wanted one was started in advance, which happens once. */
  #isUnopened = false;
  #requests = 0;
  #cancel: Cancel = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts one for this fork in the next pause between requests; a short one starts its server. */
  plan(parent: Fork): void {
    // The program of a policy starts only on request.
    this.#wanted = typeof parent.origin.policy === "object" ? null : parent;
    this.#isUnopened = true;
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
    return await forkOf(parent, image, await this.#remove(parent));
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
    let cancelStep: Cancel = () => {};
    const stepAfter = (millis: number) => {
      cancelStep = this.#clock.after(millis, () => {
        if (this.#decodeSlice()) stepAfter(0);
        else if (this.#isUnopened) this.#start(parent, (fork) => fork.open());
      });
    };
    stepAfter(OPEN_MILLIS);
    const cancelStart = this.#clock.after(IDLE_MILLIS, () => {
      this.#wanted = this.#undecoded = null;
      this.#start(parent, (fork) => fork.advance(0));
    });
    this.#cancel = () => [cancelStep, cancelStart].forEach((cancel) => cancel());
  }

  #start(parent: Fork, step: (fork: Fork) => Promise<void>): void {
    this.#isUnopened = false;
    // After a failure the question starts another fork, and reports the error.
    this.#spare = { parent, trial: start(parent, this.#spare, step).catch(() => null) };
  }

  /** @returns true if there can be more objects */
  #decodeSlice(): boolean {
    const endMillis = this.#clock.nowMillis() + SLICE_MILLIS;
    while (this.#undecoded !== null && this.#clock.nowMillis() < endMillis) {
      const { done, value } = this.#undecoded.next();
      if (done) this.#undecoded = null;
      else decodeShared(value[0], value[1].value, value[1].modRevision);
    }
    return this.#undecoded !== null;
  }
}

/** @param known one of this parent; it is returned if it has the image's state, otherwise closed */
async function forkOf(parent: Fork, image: Image, known: Trial | null): Promise<Fork> {
  const isCurrent = known?.revision === image.revision && known.fork.nowMillis === image.nowMillis;
  if (isCurrent) return known.fork;
  await known?.fork.close();
  return parent.from(withoutEvents(image));
}

async function start(
  parent: Fork,
  earlier: Spare | null,
  step: (fork: Fork) => Promise<void>,
): Spare["trial"] {
  const known = await earlier?.trial ?? null;
  const isOwn = earlier?.parent === parent;
  if (!isOwn) await known?.fork.close();
  let fork = known?.fork;
  try {
    const image = await parent.image();
    fork = await forkOf(parent, image, isOwn ? known : null);
    await step(fork);
    return { revision: image.revision, fork };
  } catch (error) {
    await fork?.close();
    throw error;
  }
}
