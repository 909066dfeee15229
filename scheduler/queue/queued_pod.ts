import type { Profile } from "../plugins/profile.ts";
import type { Demand } from "../preemption/room.ts";
import type { PodRow } from "../rows/pod_row.ts";

/** A pod in the queue, with the results of its attempts. */
export interface QueuedPod {
  readonly pod: PodRow;
  readonly profile: Profile;
  readonly priority: number;
  readonly sequence: number;
  /** When it first could be tried, milliseconds; null = a gate has held it back ever since. */
  readonly triableMs: number | null;
  /** When it was added or last failed, milliseconds. */
  readonly sinceMs: number;
  /** Times it was taken out to be tried. */
  readonly attempts: number;
  readonly unschedulableCount: number;
  readonly errorCount: number;
  /** Plugins that rejected it last; none after an error. */
  readonly rejectedBy: ReadonlySet<string>;
  /** Set if only room on a node that changes can help it. */
  readonly awaitedRoom?: readonly Demand[] | null;
  /** Why it is held back, "" when it is not. */
  readonly gate: string;
  /** The plugin that holds it back, "" when none does. */
  readonly gatedBy: string;
  /** True if the unschedulable timeout, not an event, caused its last or next attempt. */
  readonly isFlushed: boolean;
  /** @deprecated The same as `isFlushed`. */
  readonly outOfPatience: boolean;
}
