/**
 * The watchers of one resource, indexed by their selections. The cost of a change does not depend
 * on the number of watches of other namespaces, names and nodes.
 */
import type { KubeObject } from "../../api/meta.ts";
import type { Change } from "./stored_object.ts";
import type { Watcher } from "./watcher.ts";

type Groups = Map<string, Set<Watcher>>;

export class WatcherSet {
  readonly #prefix: string;
  readonly #indexOf: ((object: KubeObject) => string) | undefined;
  /** By the key prefix of the resource, that of a namespace, or the key of one object. */
  readonly #byKey: Groups = new Map();
  readonly #byIndex: Groups = new Map();
  #size = 0;

  /** @param prefix key prefix of the resource */
  constructor(prefix: string, indexOf?: (object: KubeObject) => string) {
    this.#prefix = prefix;
    this.#indexOf = indexOf;
  }

  get size(): number {
    return this.#size;
  }

  add(watcher: Watcher): void {
    const [groups, name] = this.#placeOf(watcher);
    groups.set(name, (groups.get(name) ?? new Set<Watcher>()).add(watcher));
    this.#size++;
  }

  delete(watcher: Watcher): void {
    const [groups, name] = this.#placeOf(watcher);
    const group = groups.get(name);
    if (!group?.delete(watcher)) return;
    if (group.size === 0) groups.delete(name);
    this.#size--;
  }

  /** A copy, so watchers can be closed during the iteration. */
  all(): Watcher[] {
    return [...this.#byKey.values(), ...this.#byIndex.values()].flatMap((group) => [...group]);
  }

  /** Passes a change to the watchers that might select the object before or after it. */
  offer(change: Change): void {
    const { event, previous } = change;
    const whole = this.#byKey.get(this.#prefix);
    offerTo(whole, change);
    if (this.#byKey.size > (whole === undefined ? 0 : 1)) {
      const { key } = event.stored;
      const slash = key.indexOf("/", this.#prefix.length);
      if (slash >= 0) offerTo(this.#byKey.get(key.slice(0, slash + 1)), change);
      if (!key.endsWith("/")) offerTo(this.#byKey.get(key), change);
    }
    if (this.#byIndex.size === 0) return;
    const now = this.#indexOf!(event.object);
    const before = previous === null ? now : this.#indexOf!(previous.object);
    for (const value of before === now ? [now] : [now, before]) {
      for (const watcher of this.#byIndex.get(value) ?? []) watcher.offer(change);
    }
  }

  #placeOf({ selection: { keyPrefix, indexValue } }: Watcher): [Groups, string] {
    return this.#indexOf === undefined || indexValue === undefined
      ? [this.#byKey, keyPrefix]
      : [this.#byIndex, indexValue];
  }
}

function offerTo(group: ReadonlySet<Watcher> | undefined, change: Change): void {
  if (group === undefined) return;
  for (const watcher of group) watcher.offerInPrefix(change);
}
