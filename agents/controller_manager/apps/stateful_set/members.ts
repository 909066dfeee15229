/**
 * PURE. Selects the pods of a StatefulSet to create, delete or replace next. With OrderedReady it
 * is one at a time, unless maxUnavailable allows more.
 * Source: updateStatefulSet of pkg/controller/statefulset/stateful_set_control.go (v1.37).
 */
import { resolveShare } from "../../../api/intstr.ts";
import type { ControllerRevision, Pod, StatefulSet } from "../../../api/types.ts";
import type { Action, View, Write } from "../../../runtime/controller.ts";
import { isTerminal } from "../../pod_state.ts";
import { REVISION_LABEL, templateOf } from "../controller_revisions.ts";
import { isInRange, ordinalOf, replicasOf, startOrdinal, withIdentity } from "./identity.ts";
import { isAvailable, isRunningAndReady } from "./status.ts";
import { StatefulWrites } from "./writes.ts";

export interface MembersInput {
  readonly set: StatefulSet;
  /** All pods of the set, in any state. */
  readonly members: readonly Pod[];
  readonly current: ControllerRevision;
  readonly latest: ControllerRevision;
  readonly view: View;
  readonly nowMillis: number;
  /** True = as without the feature gate MaxUnavailableStatefulSet. */
  readonly ignoresMaxUnavailable?: boolean;
}

export interface MembersWork {
  readonly actions: readonly Action[];
  /** Pods of the current revision that are deleted for the latest one. */
  readonly outdated: number;
}

/** One ordinal that the set should have, and its pod. */
interface Place {
  readonly ordinal: number;
  readonly pod: Pod | undefined;
}

export function planMembers(input: MembersInput): MembersWork {
  return new Members(input).plan();
}

class Members {
  readonly #input: MembersInput;
  readonly #writes: StatefulWrites;
  readonly #isOrdered: boolean;
  readonly #events: Action[] = [];
  readonly #claimUpdates: Action[] = [];
  /** Writes to pods that need no new claim. */
  readonly #ready: Write[] = [];
  readonly #newClaims: Write[] = [];
  readonly #afterClaims: Write[] = [];
  /** Pods with a write in this plan; a second one has to wait for the next. */
  readonly #touched = new Set<Pod>();

  constructor(input: MembersInput) {
    this.#input = input;
    this.#writes = new StatefulWrites(input.set, input.view);
    this.#isOrdered = input.set.spec.podManagementPolicy !== "Parallel";
  }

  plan(): MembersWork {
    const outdated = this.#decide();
    return {
      outdated,
      actions: [
        ...this.#events,
        // Before deletes, so that claims go with the pods that are scaled away.
        ...this.#claimUpdates,
        // A rejected claim blocks only the pods that need it.
        ...inBatch(this.#ready),
        ...inBatch(this.#newClaims),
        ...inBatch(this.#afterClaims),
      ],
    };
  }

  /**
   * Scales up before it scales down, and both before updates.
   * @returns pods that are deleted because they are outdated
   */
  #decide(): number {
    const { set, members } = this.#input;
    const byOrdinal = new Map(members.map((pod) => [ordinalOf(pod), pod]));
    const places: Place[] = Array.from({ length: replicasOf(set) }, (_, index) => {
      const ordinal = startOrdinal(set) + index;
      return { ordinal, pod: byOrdinal.get(ordinal) };
    });
    for (const place of places) {
      if (!this.#keep(place) && this.#isOrdered) return 0;
    }
    const surplus = members
      .filter((pod) => !isInRange(set, ordinalOf(pod)))
      .sort((left, right) => ordinalOf(right) - ordinalOf(left));
    for (const pod of surplus) {
      this.#claimUpdates.push(...this.#writes.ownClaims(ordinalOf(pod), pod));
    }
    if (surplus.length > 0) {
      this.#shrink(surplus);
      if (this.#isOrdered) return 0;
    }
    return this.#update(places);
  }

  /** Sees to one ordinal. @returns whether it has an available pod as it should be */
  #keep({ ordinal, pod }: Place): boolean {
    if (pod === undefined) {
      this.#create(ordinal);
      return false;
    }
    const isLeaving = pod.metadata.deletionTimestamp !== undefined;
    if (isTerminal(pod)) {
      if (!isLeaving) this.#delete(pod);
      return false;
    }
    if (isLeaving) return false;
    if (pod.status?.phase !== "Running") {
      this.#newClaims.push(...this.#writes.createClaims(ordinal));
      this.#claimUpdates.push(...this.#writes.ownClaims(ordinal, pod));
    }
    const isSettled = isRunningAndReady(pod) && this.#isAvailable(pod);
    if (isSettled || !this.#isOrdered) this.#correct(ordinal, pod);
    return isSettled;
  }

  #create(ordinal: number): void {
    const obstacle = this.#writes.obstacle(ordinal);
    if (obstacle === null) return;
    const claims = this.#writes.createClaims(ordinal, true);
    this.#newClaims.push(...claims);
    if (obstacle !== undefined) {
      this.#events.push(obstacle);
      return;
    }
    const revision = this.#revisionFor(ordinal);
    const create = this.#writes.createPod(ordinal, {
      template: templateOf(revision),
      revision: revision.metadata.name!,
    });
    (claims.length === 0 ? this.#ready : this.#afterClaims).push(create);
  }

  /** Below the partition, pods stay with the current revision, also when they are made again. */
  #revisionFor(ordinal: number): ControllerRevision {
    const { set, current, latest } = this.#input;
    const { type, rollingUpdate } = set.spec.updateStrategy ?? {};
    const kept = rollingUpdate === undefined && type === "RollingUpdate"
      ? set.status?.currentReplicas
      : rollingUpdate?.partition;
    return ordinal - startOrdinal(set) < (kept ?? 0) ? current : latest;
  }

  /** Completes a pod's identity, for example after adoption. */
  #correct(ordinal: number, pod: Pod): void {
    const claims = pod.status?.phase === "Running" ? this.#writes.ownClaims(ordinal, pod) : [];
    if (claims.length > 0) this.#claimUpdates.push(...claims, this.#writes.updated(pod));
    const correct = withIdentity(this.#input.set, pod);
    if (correct === pod) return;
    this.#newClaims.push(...this.#writes.createClaims(ordinal));
    this.#afterClaims.push(this.#writes.updatePod(correct));
    this.#touched.add(pod);
  }

  /** @param surplus highest ordinal first */
  #shrink(surplus: readonly Pod[]): void {
    const staying = surplus.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    if (!this.#isOrdered) {
      for (const pod of staying) this.#delete(pod);
      return;
    }
    const [highest] = surplus;
    if (highest !== staying[0]) return;
    // A failing pod can be deleted, but not while one with a lower ordinal is failing too.
    const lowestInTrouble = surplus.findLast((pod) => this.#isUnavailable(pod));
    if (!this.#isUnavailable(highest) || lowestInTrouble === highest) this.#delete(highest);
  }

  #update(places: readonly Place[]): number {
    const { set, current, ignoresMaxUnavailable } = this.#input;
    const { type, rollingUpdate } = set.spec.updateStrategy ?? {};
    if (type === "OnDelete") return 0;
    const open = places.slice(rollingUpdate?.partition ?? 0).reverse();
    const victims = rollingUpdate === undefined || ignoresMaxUnavailable
      ? this.#highestOutdated(open)
      : this.#outdatedWithin(rollingUpdate.maxUnavailable ?? 1, places, open);
    for (const pod of victims) this.#delete(pod);
    return victims.filter((pod) => revisionOf(pod) === current.metadata.name).length;
  }

  /**
   * Without a partition, `#revisionFor` gives the latest revision only to the highest ordinals. Any
   * other outdated pod would come back outdated, and be deleted again without end.
   */
  #highestOutdated(open: readonly Place[]): Pod[] {
    const isDone = ({ pod }: Place) => pod && !this.#isOutdated(pod) && !this.#isUnavailable(pod);
    const pod = open.find((place) => !isDone(place))?.pod;
    return pod && !this.#touched.has(pod) && this.#isOutdated(pod) ? [pod] : [];
  }

  /** Outdated pods, as many as may be missing; those that are not ready cost nothing. */
  #outdatedWithin(
    share: number | string,
    places: readonly Place[],
    open: readonly Place[],
  ): Pod[] {
    const total = places.length;
    const allowed = Math.max(1, resolveShare(share, { total, round: "down" }) ?? 1);
    const isDown = ({ pod }: Place) => pod === undefined || this.#isUnavailable(pod);
    let left = allowed - places.filter(isDown).length;
    return open.flatMap(({ pod }) => {
      if (pod === undefined || this.#touched.has(pod) || !this.#isOutdated(pod)) return [];
      return !isRunningAndReady(pod) || left-- > 0 ? [pod] : [];
    });
  }

  #isOutdated(pod: Pod): boolean {
    return revisionOf(pod) !== this.#input.latest.metadata.name &&
      pod.metadata.deletionTimestamp === undefined;
  }

  #isAvailable(pod: Pod): boolean {
    return isAvailable(this.#input.set, pod, this.#input.nowMillis);
  }

  #isUnavailable(pod: Pod): boolean {
    return !this.#isAvailable(pod) || pod.metadata.deletionTimestamp !== undefined;
  }

  #delete(pod: Pod): void {
    if (this.#touched.has(pod)) return;
    this.#touched.add(pod);
    this.#ready.push(this.#writes.deletePod(pod));
  }
}

function revisionOf(pod: Pod): string | undefined {
  return pod.metadata.labels?.[REVISION_LABEL];
}

function inBatch(writes: readonly Write[]): Action[] {
  return writes.length === 0 ? [] : [{ kind: "batch", writes, slowStart: true }];
}
