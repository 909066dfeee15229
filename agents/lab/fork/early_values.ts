/**
 * Converts the objects of a live cluster to stored values, and decodes those, while the process waits
 * for further pages. The copy and its first question need both.
 */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { deployments, nodes, pods, replicaSets } from "../../api/resources.ts";
import { LARGE_BYTES } from "../../apiserver/cache/stored_object.ts";
import { readStored, shareReading } from "../../apiserver/cache/stored_reading.ts";
import { storagePrefix } from "../../apiserver/registry.ts";
import type { Cancel, Clock } from "../../machine/clock.ts";
import { withTerminatingCount } from "./copy/terminating_counts.ts";
import { pruneListed } from "./copy/unknown_fields.ts";
import { encodeCopied } from "./import_objects.ts";

/** Time for which objects are converted at once; a page waits for its end. */
const SLICE_MILLIS = 10;
/** The numerous resources, with the object that the copy usually has for a listed one. */
const EXPECTED = new Map<Resource, (object: KubeObject) => KubeObject>([
  [pods, (pod) => pod],
  [nodes, (node) => node],
  [replicaSets, withTerminatingCount],
  [deployments, withTerminatingCount],
]);

export class EarlyValues implements Disposable {
  /** Of the objects that were converted so far. */
  readonly values = new Map<KubeObject, Uint8Array>();
  /** The fields that were removed from the objects. */
  readonly unknownFields = new Set<string>();
  readonly #clock: Clock;
  readonly #listed: (readonly [Resource, KubeObject])[] = [];
  #next = 0;
  #hasPods = false;
  #cancel: Cancel = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Prunes the next objects of a list in place; afterwards they must not change. */
  add(resource: Resource, page: readonly KubeObject[]): void {
    if (resource !== pods || !this.#hasPods) pruneListed(resource, page, this.unknownFields);
    this.#hasPods ||= resource === pods && page.length > 0;
    if (!EXPECTED.has(resource)) return;
    for (const object of page) this.#listed.push([resource, object]);
    this.#continueLater();
  }

  [Symbol.dispose](): void {
    this.#cancel();
  }

  #continueLater(): void {
    this.#cancel();
    if (this.#next === this.#listed.length) return;
    this.#cancel = this.#clock.after(0, () => {
      const endMillis = this.#clock.nowMillis() + SLICE_MILLIS;
      while (this.#next < this.#listed.length && this.#clock.nowMillis() < endMillis) {
        this.#convert(...this.#listed[this.#next++]);
      }
      this.#continueLater();
    });
  }

  #convert(resource: Resource, listed: KubeObject): void {
    const object = EXPECTED.get(resource)!(listed);
    const value = encodeCopied(resource, object);
    this.values.set(object, value);
    if (value.length >= LARGE_BYTES) return;
    shareReading(value);
    // The revision follows from the whole copy; readers only replace it.
    readStored(`${storagePrefix(resource)}any`, value, 1);
  }
}
