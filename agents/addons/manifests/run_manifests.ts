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
import {
  applyObject,
  deleteObject,
  findApplied,
  findObject,
  hasNewDefinition,
  Unusable,
} from "./cluster_objects.ts";
import { findDependent } from "./dependents.ts";
import { ManifestFiles } from "./manifest_files.ts";
import { annotatedRecords } from "./plan_kept.ts";
import {
  type Dropped,
  droppedObjects,
  filesNaming,
  findRun,
  identitiesOf,
  identityOf,
  type ManifestFile,
  type ManifestObject,
  type ManifestRecord,
  type ObjectReference,
  objectsToApply,
  PRUNE_MILLIS,
  pruneMillis,
  recordOf,
  runsOnce,
  unnamedObjects,
  unnamedSince,
  withDropped,
  withIntended,
  withoutObjects,
} from "./plan_manifests.ts";
import type { StoredRecord } from "./manifest_records.ts";
import { checksumOfObject, type DirectoryReading, readManifests } from "./read_manifests.ts";
import { RecordStore } from "./record_store.ts";

const POLL_MILLIS = 3_000;
const LONGEST_PAUSE_MILLIS = 60_000;
/** Interval for checking that applied objects still exist. */
const CHECK_MILLIS = 30_000;
/** Objects that are removed together need each other until the first ones are deleted. */
const KEPT_MILLIS = 45_000;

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

/** The last attempt of this process to apply a file. */
interface Attempt {
  readonly content: ManifestFile;
  readonly rejected: ReadonlySet<ManifestObject>;
  /** Number of attempts in a row that had problems. */
  readonly failures: number;
  /** Time of the next attempt, as `#runMillis`. */
  readonly nextMillis: number;
}

export class Manifests {
  readonly #directory: string;
  readonly #deps: Deps;
  readonly #files = new ManifestFiles();
  readonly #records: RecordStore;
  readonly #attempts = new Map<string, Attempt>();
  #unnamed: Map<string, number> = new Map();
  /** Objects of deleted files that were applied again from another file. */
  readonly #replaced = new Set<string>();
  /** For unnamed objects that stay: the time of the first attempt to delete them. */
  readonly #blocked = new Map<string, number>();
  /** For the same objects: the logged reason. */
  readonly #held = new Map<string, string>();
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
    for (const file of this.#attempts.keys()) {
      if (!this.#files.has(file)) this.#attempts.delete(file);
    }
    const absent = await this.#findAbsent();
    for (const file of [...this.#files.settled.keys()].sort()) await this.#applyFile(file, absent);
    if (isWhole) {
      await this.#replaceDeleted();
      const records = annotatedRecords(this.#files.settled, this.#records.own, nowMillis);
      for (const [file, record] of records) await this.#records.save(file, record);
    }
    await this.#prune(isWhole);
    for (const path of this.#logged.keys()) {
      const isWrong = reading.problems.has(path) || this.#attempts.get(path)?.failures ||
        this.#files.cutOff.includes(path);
      if (!isWrong) this.#logged.delete(path);
    }
  }

  #warn(path: string, message: string): void {
    if (this.#logged.get(path) !== message) this.#deps.log("warn", message);
    this.#logged.set(path, message);
  }

  /** Identities of applied objects that are still in a file, and are missing or might lack fields. */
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
        if (found === null || await hasNewDefinition(client, reference)) absent.add(identity);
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
    const known = this.#attempts.get(file);
    const last = known?.content === content ? known : undefined;
    let todo = content.objects;
    if (last !== undefined) {
      todo = objectsToApply(content, before, (one) => last.rejected.has(one) || isAbsent(one));
      const isRetry = todo.every((one) => last.rejected.has(one));
      if (todo.length === 0 || (isRetry && this.#runMillis < last.nextMillis)) return;
    }
    // The others are applied now; one that was rejected can be the object of another file.
    const removed = (before.intended ?? []).filter((one) => !content.named.has(identityOf(one)));
    const strays = await findApplied(this.#deps.client, removed);
    const start = withDropped(before, strays);
    // The file can be the one that repairs a webhook or quota, which rejects its record.
    await this.#records.save(file, withIntended(start, content)).catch((error) => {
      if (!(error instanceof ApiError)) throw error;
    });
    const { applied, problems, rejected } = await this.#applyAll(file, todo);
    if (content.problem !== "") problems.push(content.problem);
    const after = recordOf(content, start, { applied, problems });
    await this.#records.save(file, withIntended(after, content));
    await this.#takeFromDeleted(file, applied, before);
    const failures = problems.length === 0 ? 0 : (last?.failures ?? 0) + 1;
    const pause = Math.min(LONGEST_PAUSE_MILLIS, POLL_MILLIS * 2 ** (failures - 1));
    this.#attempts.set(file, { content, rejected, failures, nextMillis: this.#runMillis + pause });
    if (failures > 0) {
      this.#warn(file, `manifest ${join(this.#directory, file)}: ${problems.join("; ")}`);
    }
  }

  async #applyAll(file: string, objects: readonly ManifestObject[]) {
    const applied: ObjectReference[] = [];
    const problems: string[] = [];
    const rejected = new Set<ManifestObject>();
    for (const one of objects) {
      const place = `line ${one.line}: ${one.reference.kind || "object"} ${one.reference.name}`;
      const warn = (text: string) =>
        this.#deps.log("warn", `manifest ${join(this.#directory, file)}: ${place}: ${text}`);
      try {
        applied.push(await this.#applyObject(file, one, warn));
      } catch (error) {
        if (!(error instanceof ApiError || error instanceof Unusable)) throw error;
        problems.push(`${place}: ${error.message}`);
        rejected.add(one);
      }
    }
    return { applied, problems, rejected };
  }

  /** Each version of an object that runs once is applied only once, from whichever file. */
  async #applyObject(
    file: string,
    one: ManifestObject,
    warn: (message: string) => void,
  ): Promise<ObjectReference> {
    const { client } = this.#deps;
    const { object, reference } = one;
    if (reference.name === "" || !runsOnce({ ...object, apiVersion: reference.apiVersion })) {
      return await applyObject(client, object, { warn });
    }
    const checksum = checksumOfObject(one);
    const uid = (await findObject(client, reference))?.metadata.uid;
    const records = this.#allRecords(await this.#records.foreign());
    const run = findRun({ ...reference, checksum, uid }, this.#files.settled.get(file)!, records);
    if (run !== undefined) return { ...run, checksum };
    const replaces = records.flatMap(({ dropped, objects }) => [...objects, ...dropped])
      .find((recorded) => recorded.uid === uid)?.uid;
    return { ...await applyObject(client, object, { warn, replaces }), checksum };
  }

  #allRecords(foreign: readonly StoredRecord[]): readonly ManifestRecord[] {
    return [...this.#records.own.values(), ...foreign.map(({ record }) => record)];
  }

  /**
   * Removes objects from the records of deleted files, which would prevent their deletion. If such
   * a file was renamed, the objects that it had dropped are moved too, to be deleted in time.
   */
  async #takeFromDeleted(
    file: string,
    applied: readonly ObjectReference[],
    before: ManifestRecord,
  ): Promise<void> {
    const old = new Set(before.objects.map(identityOf));
    const moved = new Set(applied.map(identityOf).filter((identity) => !old.has(identity)));
    if (moved.size === 0) return;
    const isMoved = (one: ObjectReference) => moved.has(identityOf(one));
    for (const [other, { dropped, objects }] of [...this.#records.own]) {
      if (this.#files.has(other)) continue;
      if (objects.some(isMoved)) {
        await this.#records.save(file, withDropped(this.#records.of(file), dropped));
        await this.#letGo(other, new Set([...moved, ...dropped.map(identityOf)]));
      } else if (dropped.some(isMoved)) await this.#letGo(other, moved);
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
    for (const memory of [this.#blocked, this.#held]) {
      for (const identity of memory.keys()) {
        if (!this.#unnamed.has(identity)) memory.delete(identity);
      }
    }
    for (const one of unnamed.filter((one) => !known.has(identityOf(one)))) {
      const seconds = pruneMillis(one, files) / 1000;
      const message = `no manifest names an object any more; it will be deleted in ${seconds} s`;
      this.#deps.log("warn", message, placeOf(one));
    }
    const due = unnamed.filter((one) =>
      nowMillis - this.#unnamed.get(identityOf(one))! >= pruneMillis(one, files)
    );
    if (due.length === 0) return;
    const foreign = await this.#records.foreign();
    const recorded = this.#allRecords(foreign).flatMap(({ objects }) => objects);
    for (const one of due) {
      const identity = identityOf(one);
      const holder = foreign.find(({ record: { objects } }) =>
        objects.some((other) => identityOf(other) === identity)
      );
      if (holder === undefined) await this.#deleteIfUnused(one, recorded);
      else await this.#keepForHolder(one, holder);
      // If it stays, it is checked again after the shortest delay.
      this.#unnamed.set(identity, nowMillis - pruneMillis(one, files) + PRUNE_MILLIS);
    }
  }

  async #deleteIfUnused(
    reference: ObjectReference,
    recorded: readonly ObjectReference[],
  ): Promise<void> {
    const own = [...this.#records.own.values()].flatMap(({ objects }) => objects);
    const sources = { client: this.#deps.client, files: this.#files.settled, own, recorded };
    try {
      const found = await findDependent(reference, sources);
      if (found === null) return await this.#delete(reference);
      const identity = identityOf(reference);
      if (!this.#blocked.has(identity)) this.#blocked.set(identity, this.#runMillis);
      if (this.#runMillis - this.#blocked.get(identity)! < KEPT_MILLIS) return;
      const problem = "an object that no manifest names stays because another one might need it " +
        "or its data; if not, delete it with kubectl";
      await this.#keep(reference, found.reason, problem, { neededBy: found.neededBy });
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const problem = "failed to delete an object that no manifest names";
      const obstacle = `its deletion failed: ${error.message}`;
      await this.#keep(reference, obstacle, problem, { error: error.message });
    }
  }

  /** Logs the problem once, and records the obstacle for `balsa status`. */
  async #keep(
    reference: ObjectReference,
    obstacle: string,
    problem: string,
    fields: Record<string, string>,
  ): Promise<void> {
    const identity = identityOf(reference);
    if (this.#held.get(identity) !== problem) {
      this.#deps.log("warn", problem, { ...placeOf(reference), ...fields });
    }
    this.#held.set(identity, problem);
    const note = (one: ObjectReference) =>
      identityOf(one) === identity ? { ...one, obstacle } : one;
    for (const [file, record] of [...this.#records.own]) {
      await this.#records.save(file, { ...record, dropped: record.dropped.map(note) });
    }
  }

  async #keepForHolder(
    reference: ObjectReference,
    { file, name, server }: StoredRecord,
  ): Promise<void> {
    const problem =
      "an object stays because a manifest of another server names it; if that server " +
      "has left the cluster, delete the ConfigMap";
    const place = { file, server: server ?? "", configMap: `kube-system/${name}` };
    await this.#keep(reference, `${file} of server ${server ?? ""} names it`, problem, place);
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
      file,
      content.objects.filter((one) => identitiesOf(one.reference).includes(identity)),
    );
    return problems.length === 0;
  }
}

function placeOf({ kind, name, namespace }: ObjectReference): Record<string, string> {
  return { kind, ...(namespace === "" ? {} : { namespace }), name };
}
