/**
 * A temporary fork in which actions are tried one after the other. Between them its store is set
 * back while the components keep running: starting them takes far longer than a drain.
 */
import type { KubeObject } from "../../../api/meta.ts";
import type { Resource } from "../../../api/resource.ts";
import * as rows from "../../../api/resources.ts";
import type { Pod } from "../../../api/types.ts";
import { storagePrefix } from "../../../apiserver/registry.ts";
import type { Client } from "../../../client/client.ts";
import { createInProcessClient } from "../../../client/in_process.ts";
import type { ChangeHandler } from "../../../client/informer.ts";
import { BY_NODE } from "../../cluster/simulated_nodes.ts";
import { findObject } from "../../fork/find_object.ts";
import { type Fork, FORK_USER, type ForkParts } from "../../fork/fork.ts";
import { decodeEntry, type Image, nameOf } from "../../fork/image.ts";

const [PODS, EVENTS] = [rows.pods, rows.events].map(storagePrefix);
/** If a controller writes one of them after a rewind, it has acted on a mixture of both states. */
const DECISIVE = [
  ...[rows.pods, rows.nodes, rows.jobs, rows.resourceClaims],
  ...[rows.persistentVolumeClaims, rows.persistentVolumes],
].map(storagePrefix);
/** Time in which the pending pods that fit get their nodes. */
const START_MILLIS = 5_000;

export class Rehearsal {
  #fork: Fork;
  #parts: ForkParts;
  /** Number of rewinds that needed a new fork. */
  restarts = 0;

  private constructor(fork: Fork, parts: ForkParts) {
    this.#fork = fork;
    this.#parts = parts;
  }

  /** @param original stays as it is */
  static async open(original: Fork): Promise<Rehearsal> {
    const image = await original.image();
    // Each rewind compares all entries, and most of those of a busy fork are Events.
    const entries = new Map([...image.entries].filter(([key]) => !key.startsWith(EVENTS)));
    const fork = original.from({ ...image, entries });
    await fork.advance(START_MILLIS);
    return new Rehearsal(fork, await partsOf(fork));
  }

  get fork(): Fork {
    return this.#fork;
  }

  /** Sorted by name; the order of the index changes with each rewind. */
  podsOn(node: string): readonly Pod[] {
    const pods = this.#parts.components.pods.lister.byIndex(BY_NODE, node) as readonly Pod[];
    return pods.toSorted((a, b) => nameOf(a) < nameOf(b) ? -1 : 1);
  }

  find(resource: Resource, place: { namespace?: string; name?: string }): KubeObject | undefined {
    return findObject(this.#fork.entries, resource, place);
  }

  /** @returns a function that removes the handler */
  followPods(handler: ChangeHandler): () => void {
    return this.#parts.components.pods.addHandler(handler, "skip");
  }

  /** Sends requests as an administrator; no time passes. */
  request<T>(work: (client: Client) => Promise<T>): Promise<T> {
    return this.#fork.act(({ server: { port } }) =>
      work(createInProcessClient({ port, user: FORK_USER }))
    );
  }

  /** Returns to an earlier image of this rehearsal, and to its time. */
  async rewind(image: Image): Promise<void> {
    let isDisturbed = false;
    const stopListening = await this.#fork.act(({ store, clock }) => {
      const keys = [...image.entries.keys()].filter((key) => !store.entries.has(key));
      for (const [key, { value }] of store.entries) {
        if (image.entries.get(key)?.value !== value) keys.push(key);
      }
      const uidOf = ({ entries }: Pick<Image, "entries">, key: string) =>
        entries.has(key) && decodeEntry(entries.get(key)!).metadata.uid;
      clock.jump(image.nowMillis - clock.nowMillis());
      // No update unbinds a pod or ends its termination, so components don't expect one.
      store.restore(
        image.entries,
        keys,
        (key) => key.startsWith(PODS) || uidOf(store, key) !== uidOf(image, key),
      );
      return Promise.resolve(store.listen((changes) => {
        isDisturbed ||= changes.some(({ key }) => DECISIVE.some((it) => key.startsWith(it)));
      }));
    });
    stopListening();
    if (!isDisturbed) return;
    this.restarts++;
    await this.#fork.close();
    this.#fork = this.#fork.from(image);
    this.#parts = await partsOf(this.#fork);
  }

  close(): Promise<void> {
    return this.#fork.close();
  }
}

function partsOf(fork: Fork): Promise<ForkParts> {
  return fork.act((parts) => Promise.resolve(parts));
}
