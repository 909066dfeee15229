/**
 * A hash of all data at a revision, equal on members with equal data. The hash is independent of a
 * member's segments and of the progress of its background compaction.
 * Source: the idea of etcd's HashKV; the number itself is our own.
 */
import type { HashOutcome, HashReader } from "./api.ts";
import { crc32c } from "../crc32c.ts";
import { OrderCursor } from "./storage/key_order.ts";
import type { Kv } from "./storage/kv.ts";
import { reusedMemory } from "./storage/large_records.ts";
import { checkRevision } from "./storage/range.ts";
import type { StoreFailure } from "./types.ts";

/** @returns a reader. Errors: compacted, futureRevision. @param revision 0 = now. */
export function openHash(kv: Kv, revision: number): HashReader | StoreFailure {
  return checkRevision(kv, revision) ?? new KvHash(kv, revision > 0 ? revision : kv.revision);
}

class KvHash implements HashReader {
  readonly #kv: Kv;
  readonly #revision: number;
  readonly #compactRevision: number;
  #after: Uint8Array = new Uint8Array(0);
  /** The next version of the key `#after`; 0 if it has no more. */
  #version = 0;
  readonly #memory = reusedMemory();
  #crc = 0;
  #open = true;

  constructor(kv: Kv, revision: number) {
    this.#kv = kv;
    this.#revision = revision;
    this.#compactRevision = kv.compactRevision;
    kv.pins++;
  }

  step(budgetRecords: number): HashOutcome | undefined {
    const kv = this.#kv;
    const cursor = new OrderCursor();
    const end = new OrderCursor();
    kv.order.moveToEnd(end);
    kv.order.moveTo(cursor, this.#after, 0, this.#after.length);
    let last = -1;
    let left = budgetRecords;
    while (left > 0) {
      if (this.#version !== 0) {
        if (!kv.history.isReady(this.#version)) {
          this.#readAhead(cursor, end);
          break;
        }
        this.#addVersion(this.#version);
        left--;
        continue;
      }
      const id = kv.order.next(cursor, end);
      if (id < 0) return this.#finish();
      const seen = last < 0 && kv.keys.compare(id, this.#after, 0, this.#after.length) === 0;
      last = id;
      if (seen) continue;
      this.#version = kv.versions.at(kv.keys.newest(id), this.#revision);
      left--;
    }
    if (last >= 0) this.#after = kv.keys.bytesOf(last);
    return undefined;
  }

  #readAhead(cursor: OrderCursor, end: OrderCursor): void {
    const { history, keys, order, versions } = this.#kv;
    let version = this.#version;
    history.readAhead(() => {
      const isLast = version === 0 || versions.revisionOf(version) <= this.#compactRevision;
      if (!isLast) return version = versions.previousOf(version);
      const id = order.next(cursor, end);
      return version = id < 0 ? 0 : versions.at(keys.newest(id), this.#revision);
    });
  }

  /** A key's versions are added newest first, down to the one that compaction keeps. */
  #addVersion(version: number): void {
    const { versions, history } = this.#kv;
    const old = versions.revisionOf(version) <= this.#compactRevision;
    if (!old || !versions.isTombstone(version)) {
      const sub = history.subOf(version);
      this.#add(Uint8Array.of(sub, sub >>> 8, sub >>> 16, sub >>> 24));
      this.#add(history.recordOf(version, this.#memory));
    }
    this.#version = old ? 0 : versions.previousOf(version);
  }

  #add(bytes: Uint8Array): void {
    this.#crc = crc32c(bytes, 0, bytes.length, this.#crc);
  }

  #finish(): HashOutcome {
    this.close();
    return {
      kind: "hash",
      hash: this.#crc,
      compactRevision: this.#compactRevision,
      hashRevision: this.#revision,
      revision: this.#kv.revision,
    };
  }

  close(): void {
    if (this.#open) this.#kv.pins--;
    this.#open = false;
  }
}
