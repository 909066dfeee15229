/** The traffic service's copy of an informer of the agent. */
import { equalJson } from "../../api/json_values.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Change, ChangeHandler, Watched } from "../../client/informer.ts";
import { type IndexFunction, objectKey, ObjectStore, parseObjectKey } from "../../client/lister.ts";
import type { ObjectChanges } from "./messages.ts";

export class Replica<T extends KubeObject = KubeObject> implements Watched<T> {
  readonly lister: ObjectStore<T> = new ObjectStore();
  readonly #handlers = new Set<ChangeHandler<T>>();

  addIndex(name: string, index: IndexFunction<T>): void {
    this.lister.addIndex(name, index);
  }

  addHandler(handler: ChangeHandler<T>): () => void {
    this.#handlers.add(handler);
    if (this.lister.size > 0) {
      handler(this.lister.list().map((object) => ({ type: "add", object })));
    }
    return () => void this.#handlers.delete(handler);
  }

  apply({ isComplete, objects }: ObjectChanges): void {
    const changes: Change<T>[] = [];
    const present = isComplete ? this.lister.list().map(objectKey) : [];
    for (const key of new Set([...present, ...objects.keys()])) {
      const old = this.lister.get(parseObjectKey(key));
      const object = objects.get(key) as T | null | undefined;
      if (object && !equalJson(old, object)) {
        this.lister.put(object);
        changes.push(old === undefined ? { type: "add", object } : { type: "update", object, old });
      } else if (!object && old !== undefined) {
        this.lister.drop(old);
        changes.push({ type: "delete", object: old });
      }
    }
    if (changes.length > 0) this.#handlers.forEach((handler) => handler(changes));
  }
}

export function completeChanges(objects: readonly KubeObject[]): ObjectChanges {
  return { isComplete: true, objects: new Map(objects.map((one) => [objectKey(one), one])) };
}
