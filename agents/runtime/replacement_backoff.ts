/**
 * PURE. Back-off for an owner whose new pods fail immediately, such as pods that the kubelet
 * rejects. kube-controller-manager limits this loop only by its 20 requests per second, which
 * delay useful work too. Here only the replacements of failed pods wait.
 */
import type { KubeObject } from "../api/meta.ts";
import type { Resource } from "../api/resource.ts";
import type { Change } from "../client/informer.ts";
import { parseObjectKey } from "../client/lister.ts";
import type { Action, View, Watch, Write } from "./controller.ts";

/** Immediate replacements: the next pod often gets another node, and runs there. */
const FREE_ROUNDS = 3;
const BASE_MILLIS = 1_000;
/** As the kubelet's back-off of containers. */
const MAX_MILLIS = 300_000;
/** Replacements that have lasted this long end the back-off. */
const STABLE_MILLIS = 60_000;

interface Series {
  readonly resource: Resource;
  readonly ownerResource: Resource;
  readonly owner: KubeObject;
  /** Generations of pods that have failed in a row. */
  rounds: number;
  reportedRounds: number;
  dueMillis: number;
  /** True once a plan of this round can create replacements; earlier pods belong to the last one. */
  isReplacing: boolean;
  /** Uids of the pods since then; the failure of one begins the next round. */
  readonly fresh: Set<string>;
  /** Names of the failed pods whose replacements wait. */
  readonly held: Set<string>;
}

export class ReplacementBackoff {
  readonly #series = new Map<string, Series>();
  readonly #view: View;

  constructor(view: View) {
    this.#view = view;
  }

  /** Takes a change of a watch with `hasFailed`. */
  observe(watch: Watch, { type, object, old }: Change, nowMillis: number): void {
    const { hasFailed, keysOf } = watch;
    const isNew = type === "add" && this.#series.size > 0;
    const isFailure = type !== "delete" && hasFailed!(object) && !(old && hasFailed!(old));
    if (!isNew && !isFailure) return;
    const { uid = "", name = "" } = object.metadata;
    for (const key of keysOf!(object, this.#view)) {
      const series = this.#current(key, nowMillis) ??
        (isFailure ? this.#begin(key, watch) : undefined);
      if (isNew && series?.isReplacing) series.fresh.add(uid);
      if (series === undefined || !isFailure) continue;
      if (nowMillis >= series.dueMillis) series.held.clear();
      series.held.add(name);
      if (series.rounds > 0 && !series.fresh.has(uid)) continue;
      series.fresh.clear();
      series.isReplacing = false;
      series.dueMillis = nowMillis + delayOf(++series.rounds);
    }
  }

  /** Removes the creates that have to wait from a plan's batches. */
  limit(key: string, actions: readonly Action[], nowMillis: number): readonly Action[] {
    const series = this.#current(key, nowMillis);
    if (series === undefined) return actions;
    series.isReplacing = series.dueMillis <= nowMillis;
    if (series.isReplacing) return actions;
    let unnamed = series.held.size;
    const isHeld = (write: Write): boolean => {
      if (write.kind !== "create" || write.resource !== series.resource) return false;
      const { name } = write.object.metadata;
      return name === undefined ? unnamed-- > 0 : series.held.has(name);
    };
    const limited = actions.flatMap((action): Action[] => {
      if (action.kind !== "batch") return [action];
      const writes = action.writes.filter((write) => !isHeld(write));
      if (writes.length === action.writes.length) return [action];
      return writes.length === 0 ? [] : [{ ...action, writes }];
    });
    return [...limited, { kind: "requeue", afterMillis: series.dueMillis - nowMillis }];
  }

  /** Describes each delay once. */
  takeReport(key: string): { readonly about: KubeObject; readonly message: string } | undefined {
    const series = this.#series.get(key);
    if (series === undefined || series.rounds <= series.reportedRounds) return undefined;
    const { owner, rounds, held: [name] } = series;
    series.reportedRounds = rounds;
    const message = `Back-off ${delayOf(rounds) / 1_000}s replacing pods: new pods have failed ` +
      `or were evicted ${rounds} times in a row; see the Events of pod ${name}`;
    return { about: owner, message };
  }

  /** A changed spec ends the series, since it can be the fix; so does a clock that was set back. */
  #current(key: string, nowMillis: number): Series | undefined {
    const series = this.#series.get(key);
    if (series === undefined) return undefined;
    const { uid, generation } = series.owner.metadata;
    const now = this.#view.get(series.ownerResource, parseObjectKey(key))?.metadata;
    const waitMillis = series.dueMillis - nowMillis;
    const isRecent = -STABLE_MILLIS < waitMillis && waitMillis <= MAX_MILLIS;
    if (isRecent && now?.uid === uid && now?.generation === generation) return series;
    this.#series.delete(key);
    return undefined;
  }

  #begin(key: string, { resource, keysIn }: Watch): Series | undefined {
    const owner = this.#view.get(keysIn!, parseObjectKey(key));
    if (owner === undefined) return undefined;
    const series: Series = {
      resource,
      ownerResource: keysIn!,
      owner,
      rounds: 0,
      reportedRounds: FREE_ROUNDS,
      dueMillis: 0,
      isReplacing: false,
      fresh: new Set(),
      held: new Set(),
    };
    this.#series.set(key, series);
    return series;
  }
}

function delayOf(rounds: number): number {
  if (rounds <= FREE_ROUNDS) return 0;
  return Math.min(BASE_MILLIS * 2 ** (rounds - FREE_ROUNDS - 1), MAX_MILLIS);
}
