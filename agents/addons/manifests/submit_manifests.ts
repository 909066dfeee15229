/** Submits the changes of a server's manifests directory to the store. */
import { join } from "node:path";
import type { Log } from "../../machine/log.ts";
import { findEarlierChange, listEarlierRecords } from "./earlier_records.ts";
import { isUnread, ManifestFiles } from "./manifest_files.ts";
import { type DirectoryReading, readManifests } from "./read_manifests.ts";
import { type StoreAccess, Values, writeValue } from "./stored_values.ts";
import {
  DELETED,
  MANIFEST_NOTES,
  type OwnFile,
  SKIPPED,
  Submissions,
  type Version,
} from "./submissions.ts";

/**
 * A server rewrites this value while a program writes one of its files. That delays deletions, as
 * every change does, because an object might be on its way into that file.
 */
export const WRITING = "";

export interface SubmitDeps extends StoreAccess {
  readonly log: Log;
  /** The name of this server in the records of earlier releases; empty = the only one. */
  readonly server: string;
  /** Default: reads the directory. */
  readonly read?: (directory: string) => Promise<DirectoryReading>;
}

export class ManifestSubmitter {
  readonly #directory: string;
  readonly #deps: SubmitDeps;
  readonly #files = new ManifestFiles();
  readonly #submissions: Submissions;
  /** The states of the files at the last submission. */
  #submitted: string | null = null;
  /** The warnings of the last poll about the directory, to log them only once. */
  #warnings: readonly string[] = [];

  constructor(dataDir: string, deps: SubmitDeps) {
    this.#directory = join(dataDir, "manifests");
    this.#deps = deps;
    this.#submissions = new Submissions(join(dataDir, MANIFEST_NOTES), deps.log);
  }

  /** Errors: rejects while the store or the disk fails. */
  async poll(): Promise<void> {
    const { client, clock, read = readManifests, server } = this.#deps;
    const reading = await read(this.#directory);
    await this.#files.update(reading, clock.nowMillis());
    this.#warn(reading);
    const { isBeingWritten } = this.#files;
    if (isBeingWritten) {
      await writeValue(this.#deps, { kind: "manifest", path: WRITING, about: null, content: "" });
    }
    const notes = await this.#submissions.notes();
    const files = this.#ownFiles(reading, Object.keys(notes.files));
    const isWhole = !isBeingWritten && reading.problems.size === 0;
    const states = JSON.stringify([isWhole, Array.from(files, ([path, x]) => [path, x.state])]);
    if (states === this.#submitted) return;
    const earlier = (await listEarlierRecords(client))
      .filter(({ revision }) => revision > notes.revision);
    for (const [path, file] of files) {
      if (!this.#files.settled.has(path)) continue;
      const revision = findEarlierChange(earlier, { file: path, checksum: file.state, server });
      files.set(path, { ...file, revision });
    }
    const stored = await Values.read<Version>(this.#deps, "manifest");
    await this.#submissions.submit(files, stored, isWhole ? earlier.at(-1)?.revision : undefined);
    this.#submitted = states;
  }

  /** @param known the paths that the directory has had */
  #ownFiles(reading: DirectoryReading, known: readonly string[]): Map<string, OwnFile> {
    const files = new Map<string, OwnFile>();
    for (const [path, { checksum, text }] of this.#files.settled) {
      files.set(path, { state: checksum, content: text });
    }
    for (const path of known) {
      if (reading.files.has(path) || isUnread(path, reading)) continue;
      files.set(path, { state: reading.skipped?.includes(path) ? SKIPPED : DELETED, content: "" });
    }
    return files;
  }

  #warn({ problems }: DirectoryReading): void {
    const warnings = [
      ...Array.from(problems, ([path, reason]) => {
        const effect = "until it can be read, the cluster keeps the stored version";
        return `${join(this.#directory, path)}: ${reason}; ${effect}`;
      }),
      ...this.#files.cutOff.map((path) =>
        `${join(this.#directory, path)} ends within a line of its previous version, as after an ` +
        "interrupted upload; that version stays in effect until the file is written again"
      ),
    ];
    for (const one of warnings) if (!this.#warnings.includes(one)) this.#deps.log("warn", one);
    this.#warnings = warnings;
  }
}
