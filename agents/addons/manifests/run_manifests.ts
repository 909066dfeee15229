/**
 * Reconciles the cluster with the files of the manifests directory. An invalid file doesn't delay
 * others. Source: k3s's pkg/deploy for the behaviour that users rely on.
 */
import { join } from "node:path";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import type { Clock } from "../../machine/clock.ts";
import type { Log } from "../../machine/log.ts";
import { SyncLoop } from "../../runtime/sync_loop.ts";
import { applyObject, deleteObject, findObject, Unusable } from "./cluster_objects.ts";
import { ManifestFiles } from "./manifest_files.ts";
import {
  type Dropped,
  droppedObjects,
  filesNaming,
  identitiesOf,
  identityOf,
  type ManifestObject,
  type ManifestRecord,
  type ObjectReference,
  objectsToApply,
  pruneMillis,
  recordOf,
  runsOnce,
  unnamedObjects,
  unnamedSince,
  withDropped,
  withoutObjects,
} from "./plan_manifests.ts";
import type { StoredRecord } from "./manifest_records.ts";
import { type DirectoryReading, readManifests } from "./read_manifests.ts";
import { RecordStore } from "./record_store.ts";

const POLL_MILLIS = 3_000;
const LONGEST_PAUSE_MILLIS = 60_000;
/** Interval for checking that applied objects still exist. */
const CHECK_MILLIS = 30_000;

interface Deps {
  readonly client: Client;
  readonly clock: Pick<Clock, "nowMillis">;
  readonly log: Log;
  /** Name of this server; empty = there is no other server. */
  readonly server: string;
  /** Default: reads the directory. */
  readonly read?: (directory: string) => Promise<DirectoryReading>;
}

/** @returns stops it */
export function runManifests(
  directory: string,
  deps: Deps & { readonly clock: Clock },
): () => Promise<void> {
  const manifests = new Manifests(directory, deps);
  const loop = new SyncLoop({
    component: "manifests",
    clock: deps.clock,
    sync: () => manifests.poll(),
    warn: (reason) => deps.log("warn", `failed to apply manifests: ${reason}`),
    retryMillis: POLL_MILLIS,
    checkMillis: POLL_MILLIS,
  });
  loop.changed();
  return () => loop.stop();
}

/** The last failed attempt to apply a text completely. */
interface Failure {
  readonly checksum: string;
  readonly count: number;
  /** Time of the next attempt, as `#runMillis`. */
  readonly nextMillis: number;
}

export class Manifests {
  readonly #directory: string;
  readonly #deps: Deps;
  readonly #files = new ManifestFiles();
  readonly #records: RecordStore;
  readonly #failures = new Map<string, Failure>();
  #unnamed: Map<string, number> = new Map();
  /** Objects of deleted files that were applied again from another file. */
  readonly #replaced = new Set<string>();
  /** Objects that are kept for other servers and were logged. */
  readonly #held = new Set<string>();
  /** Running time. Unlike the wall clock it never jumps, for example after a suspend. */
  #runMillis = 0;
  #lastPollMillis: number;
  /** Values of `#runMillis`. */
  #nextCheckMillis = 0;
  /** The last message for each path, to log it only once. */
  readonly #logged = new Map<string, string>();

  constructor(directory: string, deps: Deps) {
    this.#directory = directory;
    this.#deps = deps;
    this.#records = new RecordStore(deps.client, deps.server);
    this.#lastPollMillis = deps.clock.nowMillis();
  }

  /**
   * Reads the directory and applies the changes.
   * Errors: rejects while the API server fails.
   */
  async poll(): Promise<void> {
    const { clock, read = readManifests } = this.#deps;
    const nowMillis = clock.nowMillis();
    const passed = Math.max(0, nowMillis - this.#lastPollMillis);
    this.#runMillis += Math.min(passed, 2 * POLL_MILLIS);
    this.#lastPollMillis = nowMillis;
    const reading = await read(this.#directory);
    for (const [path, reason] of reading.problems) {
      this.#warn(
        path,
        `${join(this.#directory, path)}: ${reason}; until it can be read, no object ` +
          "is deleted that was removed from the files",
      );
    }
    const isWhole = await this.#files.update(reading, nowMillis);
    for (const path of this.#files.cutOff) {
      this.#warn(
        path,
        `${join(this.#directory, path)} ends within a line of its previous version, as after an ` +
          "interrupted upload; that version stays in effect until the file is written again",
      );
    }
    await this.#records.adopt((file) => this.#files.has(file));
    const absent = await this.#findAbsent();
    for (const file of [...this.#files.settled.keys()].sort()) await this.#applyFile(file, absent);
    if (isWhole) await this.#replaceDeleted();
    await this.#prune(isWhole);
    for (const path of this.#logged.keys()) {
      const isWrong = reading.problems.has(path) || this.#failures.has(path) ||
        this.#files.cutOff.includes(path);
      if (!isWrong) this.#logged.delete(path);
    }
  }

  #warn(path: string, message: string): void {
    if (this.#logged.get(path) !== message) this.#deps.log("warn", message);
    this.#logged.set(path, message);
  }

  /** Identities of objects that were applied, are still in a file, and no longer exist. */
  async #findAbsent(): Promise<ReadonlySet<string>> {
    const { client } = this.#deps;
    const absent = new Set<string>();
    if (this.#runMillis < this.#nextCheckMillis) return absent;
    let pauseMillis = CHECK_MILLIS;
    for (const [file, { named, objects }] of this.#files.settled) {
      const once = new Set(
        objects.filter(({ object }) => runsOnce(object))
          .flatMap(({ reference }) => identitiesOf(reference)),
      );
      for (const reference of this.#records.of(file).objects) {
        const identity = identityOf(reference);
        if (!named.has(identity) || once.has(identity)) continue;
        const found = await findObject(client, reference);
        if (found === null) absent.add(identity);
        else if (found.metadata.deletionTimestamp !== undefined) pauseMillis = POLL_MILLIS;
      }
    }
    this.#nextCheckMillis = this.#runMillis + pauseMillis;
    return absent;
  }

  async #applyFile(file: string, absent: ReadonlySet<string>): Promise<void> {
    const content = this.#files.settled.get(file)!;
    const before = this.#records.of(file);
    const isAbsent = ({ reference }: ManifestObject) =>
      identitiesOf(reference).some((identity) => absent.has(identity));
    const todo = objectsToApply(content, before, isAbsent);
    if (todo.length === 0 && before.checksum === content.checksum) return;
    const nowMillis = this.#runMillis;
    const last = this.#failures.get(file);
    const isSame = last?.checksum === content.checksum;
    if (isSame && nowMillis < last!.nextMillis) return;
    const { applied, problems } = await this.#applyAll(todo);
    if (content.problem !== "") problems.push(content.problem);
    await this.#records.save(file, recordOf(content, before, { applied, problems }));
    await this.#takeFromDeleted(file, applied, before);
    if (problems.length === 0) {
      this.#failures.delete(file);
      return;
    }
    this.#warn(file, `manifest ${join(this.#directory, file)}: ${problems.join("; ")}`);
    const count = isSame ? last!.count + 1 : 1;
    const pause = Math.min(LONGEST_PAUSE_MILLIS, POLL_MILLIS * 2 ** (count - 1));
    const { checksum } = content;
    this.#failures.set(file, { checksum, count, nextMillis: nowMillis + pause });
  }

  async #applyAll(objects: readonly ManifestObject[]) {
    const applied: ObjectReference[] = [];
    const problems: string[] = [];
    for (const { line, object } of objects) {
      try {
        applied.push(await applyObject(this.#deps.client, object));
      } catch (error) {
        if (!(error instanceof ApiError || error instanceof Unusable)) throw error;
        const { kind = "object", metadata } = object;
        problems.push(`line ${line}: ${kind} ${metadata?.name ?? ""}: ${error.message}`);
      }
    }
    return { applied, problems };
  }

  /**
   * Objects that are now in another file because their file was renamed. The objects that it had
   * dropped are moved too, so that they are deleted in time.
   */
  async #takeFromDeleted(
    file: string,
    applied: readonly ObjectReference[],
    before: ManifestRecord,
  ): Promise<void> {
    const old = new Set(before.objects.map(identityOf));
    const moved = new Set(applied.map(identityOf).filter((identity) => !old.has(identity)));
    if (moved.size === 0) return;
    for (const [other, { dropped, objects }] of [...this.#records.own]) {
      const isMoved = objects.some((one) => moved.has(identityOf(one)));
      if (!isMoved || this.#files.has(other)) continue;
      await this.#records.save(file, withDropped(this.#records.of(file), dropped));
      await this.#letGo(other, new Set([...moved, ...dropped.map(identityOf)]));
    }
  }

  async #letGo(file: string, identities: ReadonlySet<string>): Promise<void> {
    const record = withoutObjects(this.#records.of(file), identities);
    const isEmpty = record.objects.length + record.dropped.length === 0;
    if (isEmpty && !this.#files.has(file)) await this.#records.forget(file);
    else await this.#records.save(file, record);
  }

  /**
   * Deletes objects that have been in no file for long enough.
   * @param isWhole whether the whole directory is known; the time counts only while it is
   */
  async #prune(isWhole: boolean): Promise<void> {
    const files = this.#files.settled;
    const dropped = droppedObjects(files, this.#records.own);
    for (const one of dropped) if (one.namedBy.length > 0) await this.#handOver(one);
    const unnamed = isWhole ? unnamedObjects(files, [...this.#records.own.values()], dropped) : [];
    const nowMillis = this.#runMillis;
    const known = this.#unnamed;
    this.#unnamed = unnamedSince(unnamed, known, nowMillis);
    for (const one of unnamed.filter((one) => !known.has(identityOf(one)))) {
      const seconds = pruneMillis(one) / 1000;
      const message = `no manifest names an object any more; it will be deleted in ${seconds} s`;
      this.#deps.log("warn", message, placeOf(one));
    }
    const due = unnamed.filter((one) =>
      nowMillis - this.#unnamed.get(identityOf(one))! >= pruneMillis(one)
    );
    if (due.length === 0) return;
    const foreign = await this.#records.foreign();
    for (const one of due) {
      const identity = identityOf(one);
      const holder = foreign.find(({ record: { objects } }) =>
        objects.some((other) => identityOf(other) === identity)
      );
      if (holder === undefined) await this.#delete(one);
      else {
        // Checked again after the same time.
        this.#unnamed.set(identity, nowMillis);
        this.#warnOfHolder(one, holder);
      }
    }
  }

  #warnOfHolder(reference: ObjectReference, { file, name, server }: StoredRecord): void {
    const key = `${name} ${identityOf(reference)}`;
    if (this.#held.has(key)) return;
    this.#held.add(key);
    const problem =
      "an object stays because a manifest of another server names it; if that server " +
      "has left the cluster, delete the ConfigMap";
    const place = { file, server: server ?? "", configMap: `kube-system/${name}` };
    this.#deps.log("warn", problem, { ...placeOf(reference), ...place });
  }

  async #delete(reference: ObjectReference): Promise<void> {
    if (await deleteObject(this.#deps.client, reference)) {
      this.#deps.log("warn", "deleted an object that no manifest names", placeOf(reference));
    }
    const identity = identityOf(reference);
    for (const [file, { dropped }] of [...this.#records.own]) {
      if (dropped.some((one) => identityOf(one) === identity)) {
        await this.#letGo(file, new Set([identity]));
      }
    }
  }

  /** If a deleted file contained an object too, the version of the other file is applied now. */
  async #replaceDeleted(): Promise<void> {
    for (const [file, { objects }] of [...this.#records.own]) {
      if (this.#files.has(file)) continue;
      for (const reference of objects) {
        const next = filesNaming(reference, this.#files.settled).at(-1);
        const change = JSON.stringify([file, next, identityOf(reference)]);
        if (next === undefined || this.#replaced.has(change)) continue;
        if (await this.#applyOne(next, reference)) this.#replaced.add(change);
      }
    }
  }

  /** The version in the other file can be different, and can have been applied earlier. */
  async #handOver({ file, namedBy, reference }: Dropped): Promise<void> {
    const isApplied = await this.#applyOne(namedBy.at(-1)!, reference);
    if (isApplied) await this.#letGo(file, new Set([identityOf(reference)]));
  }

  /** @returns false if the file can't be applied completely */
  async #applyOne(file: string, reference: ObjectReference): Promise<boolean> {
    const content = this.#files.settled.get(file)!;
    if (this.#records.of(file).checksum !== content.checksum) return false;
    const identity = identityOf(reference);
    const { problems } = await this.#applyAll(
      content.objects.filter((one) => identitiesOf(one.reference).includes(identity)),
    );
    return problems.length === 0;
  }
}

function placeOf({ kind, name, namespace }: ObjectReference): Record<string, string> {
  return { kind, ...(namespace === "" ? {} : { namespace }), name };
}
