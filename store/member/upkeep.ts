/**
 * Periodic tasks of a member: raising NOSPACE, compacting old revisions, progress notices for idle
 * watchers. Only an operator disarms an alarm, unless the member manages its space (`space.ts`).
 * Source: etcd's quota and auto-compaction (server/etcdserver/api/v3compactor).
 */
import { encodeAlarm, encodeCompaction } from "../mvcc/admin_codec.ts";
import { COMMAND } from "../mvcc/command.ts";
import type { Timer } from "../interfaces.ts";
import type { Member } from "./member.ts";
import { manageSpace } from "./space.ts";

/** Interval of progress notices for watchers that requested them. */
const DEFAULT_PROGRESS_MILLIS = 10 * 60 * 1000;
/** By revisions, the store is compacted this often. */
const REVISION_PERIOD_MILLIS = 5 * 60 * 1000;
/** Periodic compaction samples the revision at most this often. */
const MAX_SAMPLE_MILLIS = 60 * 60 * 1000;
const SAMPLES_PER_RETENTION = 10;

/** Starts a member's upkeep; it ends with the member's ticks. */
export function startUpkeep(member: Member, timer: Timer): void {
  const compactor = new AutoCompactor(member, timer.now());
  const progressMillis = member.config.watchProgressIntervalMillis || DEFAULT_PROGRESS_MILLIS;
  let nextProgress = timer.now() + progressMillis;
  let alarmUntil = 0;
  const managesSpace = member.config.managesSpace === true;
  if (managesSpace) manageSpace(member, timer);
  member.onTick(() => {
    const now = timer.now();
    if (now >= nextProgress) {
      nextProgress = now + progressMillis;
      member.machine.watches.progressTick();
    }
    if (!managesSpace && now >= alarmUntil && exceedsQuota(member)) {
      alarmUntil = now + member.config.requestTimeoutMillis;
      const alarm = { action: "activate", memberId: member.id, alarm: "noSpace" } as const;
      member.submit(COMMAND.alarm, encodeAlarm(alarm), undefined, () => {});
    }
    compactor.tick(now);
  });
}

function exceedsQuota(member: Member): boolean {
  const { quotaBytes } = member.config;
  if (quotaBytes < 0 || member.machine.size().dbSizeBytes <= quotaBytes) return false;
  return member.machine.alarms("noSpace").every(({ memberId }) => memberId !== member.id);
}

class AutoCompactor {
  readonly #member: Member;
  readonly #sampleMillis: number;
  #nextSample: number;
  /** Revisions at past samples, oldest first. */
  #samples: number[] = [];

  constructor(member: Member, now: number) {
    this.#member = member;
    const { autoCompactionMode: mode, autoCompactionRetention: retention } = member.config;
    const period = mode === "revision" ? REVISION_PERIOD_MILLIS : retention;
    this.#sampleMillis = mode === "revision"
      ? period
      : Math.min(period / SAMPLES_PER_RETENTION, MAX_SAMPLE_MILLIS);
    this.#nextSample = now + this.#sampleMillis;
  }

  tick(now: number): void {
    const { autoCompactionMode: mode, autoCompactionRetention: retention } = this.#member.config;
    if (retention === 0 || now < this.#nextSample) return;
    this.#nextSample = now + this.#sampleMillis;
    if (mode === "revision") {
      this.#compact(this.#member.machine.revision - retention);
      return;
    }
    this.#samples.push(this.#member.machine.revision);
    if (this.#samples.length <= Math.ceil(retention / this.#sampleMillis)) return;
    this.#compact(this.#samples.shift() ?? 0);
  }

  #compact(revision: number): void {
    if (!this.#member.isServingLeader || revision <= this.#member.machine.compactRevision) return;
    const body = encodeCompaction({ revision, physical: false });
    this.#member.submit(COMMAND.compaction, body, undefined, () => {});
  }
}
