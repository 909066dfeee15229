/** Adds the watch of one kind to the controllers that need it, and removes it again. */
import type { Resource } from "../../api/resource.ts";
import type { InformerSet } from "../../client/informer_set.ts";
import { type ControlLoop, viewOf } from "../../runtime/control_loop.ts";
import { hasVerbs, type KindChange, type KindsController } from "./served_kinds.ts";

export interface KindsLoop {
  readonly controller: KindsController;
  readonly loop: ControlLoop;
}

export type Removal = Exclude<KindChange["type"], "listed">;

export interface KindWatches {
  /** Resolves when the controllers have the objects that they need, which might be never. */
  readonly listed: Promise<void>;
  remove(removal: Removal): void;
}

export function watchKind(
  resource: Resource,
  { informers, loops }: { readonly informers: InformerSet; readonly loops: readonly KindsLoop[] },
): KindWatches {
  const watchers = !hasVerbs(resource, "list", "watch") ? [] : loops.flatMap((one) => {
    const watch = one.controller.watchOf?.(resource);
    return watch === undefined ? [] : [{ ...one, unwatch: one.loop.addWatch(watch) }];
  });
  if (watchers.length === 0) return { listed: Promise.resolve(), remove() {} };
  const notify = (type: KindChange["type"]) => {
    for (const { controller, loop } of watchers) {
      const keys = controller.keysOfKind?.({ type, resource }, viewOf(informers)) ?? [];
      for (const key of keys) loop.enqueue(key);
    }
  };
  return {
    listed: informers.of(resource).whenSynced().then(() => notify("listed")),
    remove(removal) {
      for (const { unwatch } of watchers) unwatch();
      informers.drop(resource);
      notify(removal);
      watchers.length = 0;
    },
  };
}
