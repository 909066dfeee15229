/**
 * Converts the pods of a live cluster to stored values, and decodes those, while the process waits
 * for further pages. The copy and its first question need both.
 */
import type { KubeObject } from "../../api/meta.ts";
import { pods } from "../../api/resources.ts";
import { LARGE_BYTES } from "../../apiserver/cache/stored_object.ts";
import { readStored, shareReading } from "../../apiserver/cache/stored_reading.ts";
import { storagePrefix } from "../../apiserver/registry.ts";
import type { Cancel, Clock } from "../../machine/clock.ts";
import { POD_SAMPLE } from "./copy/unknown_fields.ts";
import { encodeCopied } from "./import_objects.ts";

/** Number of pods that are converted at a time; a page waits for them for a few milliseconds. */
const SLICE = 100;

export class EarlyPods implements Disposable {
  /** Of the pods that were converted so far. */
  readonly values = new Map<KubeObject, Uint8Array>();
  readonly #clock: Clock;
  readonly #pods: KubeObject[] = [];
  /** The sample is pruned in place later. */
  #next = POD_SAMPLE;
  #cancel: Cancel = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param page the next pods of the list, which must not change */
  add(page: readonly KubeObject[]): void {
    for (const pod of page) this.#pods.push(pod);
    this.#continueLater();
  }

  [Symbol.dispose](): void {
    this.#cancel();
  }

  #continueLater(): void {
    this.#cancel();
    if (this.#next >= this.#pods.length) return;
    this.#cancel = this.#clock.after(0, () => {
      const slice = this.#pods.slice(this.#next, this.#next + SLICE);
      this.#next += slice.length;
      for (const pod of slice) this.#convert(pod);
      this.#continueLater();
    });
  }

  #convert(pod: KubeObject): void {
    const value = encodeCopied(pods, pod);
    this.values.set(pod, value);
    if (value.length >= LARGE_BYTES) return;
    shareReading(value);
    // The revision follows from the whole copy; readers only replace it.
    readStored(`${storagePrefix(pods)}any`, value, 1);
  }
}
