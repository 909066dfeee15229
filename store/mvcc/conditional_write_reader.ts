/**
 * Reads a transaction that puts or deletes one key if it is at a revision, without creating
 * objects: an API server sends one for every object that it writes, and kube-apiserver adds a
 * read of the key as the failure branch. Any other transaction, also a malformed one, is decoded in
 * full.
 * Source: etcd v3.6 rpc.proto TxnRequest { compare 1, success 2, failure 3 }, RequestOp {
 * request_range 1, request_put 2, request_delete_range 3 }, Compare { result 1, target 2, key 3,
 * mod_revision 6 }.
 */
import { EMPTY_BYTES, ProtoReader } from "../base/protobuf.ts";
import { PutReader } from "./put_reader.ts";
import type { RevisionCheck } from "./storage/kv.ts";

const TARGET_MOD = 2;
const RESULT = { equal: 0, greater: 1, less: 2, notEqual: 3 } as const;

export class ConditionalWriteReader implements RevisionCheck {
  /** The key, and of a put the rest. */
  readonly put = new PutReader();
  /** True if the failure branch reads a key, which needs the decoded transaction. */
  readsOnFailure = false;
  #modRevision = 0;
  #result = 0;
  readonly #reader = new ProtoReader();
  readonly #inner = new ProtoReader();
  #bytes: Uint8Array = EMPTY_BYTES;
  #keyStart = 0;
  #keyEnd = 0;

  /**
   * @returns the transaction's effect on the key; undefined if it is more than one compare of a
   *   key's revision, one put or deletion of the same key, and a read of one key on failure
   */
  read(bytes: Uint8Array, start: number, end: number): "put" | "delete" | undefined {
    const reader = this.#reader;
    reader.open(bytes, start, end);
    this.#bytes = bytes;
    if (!this.#enters(1) || !this.#readCompare(reader.span()) || !this.#enters(2)) return undefined;
    const action = this.#readOp(reader.span());
    this.readsOnFailure = reader.position < end;
    if (this.readsOnFailure && !(this.#enters(3) && this.#isPointRead(reader.span()))) {
      return undefined;
    }
    return !reader.failed && reader.position === end && this.#isSameKey() ? action : undefined;
  }

  /** The only revision for which the comparison holds; -1 if there are several. */
  get requiredRevision(): number {
    return this.#result === RESULT.equal ? this.#modRevision : -1;
  }

  holds(modRevision: number): boolean {
    if (this.#result === RESULT.equal) return modRevision === this.#modRevision;
    if (this.#result === RESULT.notEqual) return modRevision !== this.#modRevision;
    return this.#result === RESULT.greater
      ? modRevision > this.#modRevision
      : modRevision < this.#modRevision;
  }

  #enters(field: number): boolean {
    return this.#reader.next() && this.#reader.field === field;
  }

  /** @param length of the message that `#reader` has just stepped over */
  #readCompare(length: number): boolean {
    const inner = this.#inner;
    inner.open(this.#bytes, this.#reader.position - length, this.#reader.position);
    let target = 0;
    let given = false;
    this.#result = this.#keyStart = this.#keyEnd = 0;
    while (inner.next()) {
      if (inner.field === 1) this.#result = inner.int64();
      else if (inner.field === 2) target = inner.int64();
      else if (inner.field === 3) {
        const size = inner.span();
        this.#keyEnd = inner.position;
        this.#keyStart = inner.position - size;
      } else if (inner.field === 6) {
        this.#modRevision = inner.int64();
        given = true;
      } else return false;
    }
    const isKnown = this.#result >= RESULT.equal && this.#result <= RESULT.notEqual;
    return !inner.failed && target === TARGET_MOD && given && isKnown;
  }

  /** True for a RequestOp with a RangeRequest that has a key and no other field. */
  #isPointRead(length: number): boolean {
    const inner = this.#inner;
    const end = this.#reader.position;
    let start = end - length;
    for (let depth = 0; depth < 2; depth++) {
      inner.open(this.#bytes, start, end);
      if (!inner.next() || inner.field !== 1) return false;
      start = end - inner.span();
      if (inner.failed || inner.position !== end) return false;
    }
    return start < end;
  }

  #readOp(length: number): "put" | "delete" | undefined {
    const inner = this.#inner;
    const { put } = this;
    const end = this.#reader.position;
    inner.open(this.#bytes, end - length, end);
    if (!inner.next() || (inner.field !== 2 && inner.field !== 3)) return undefined;
    const isPut = inner.field === 2;
    const size = inner.span();
    if (inner.failed || inner.position !== end) return undefined;
    if (!put.read(this.#bytes, end - size, end) || !put.hasNoFlags) return undefined;
    if (isPut) return "put";
    // A deletion uses a put's fields: the same key, with range end and prev_kv in place of value
    // and lease.
    return put.valueStart === put.valueEnd && put.lease === 0n ? "delete" : undefined;
  }

  #isSameKey(): boolean {
    const { keyStart, keyEnd } = this.put;
    const length = keyEnd - keyStart;
    if (length === 0 || length !== this.#keyEnd - this.#keyStart) return false;
    for (let i = 0; i < length; i++) {
      if (this.#bytes[this.#keyStart + i] !== this.#bytes[keyStart + i]) return false;
    }
    return true;
  }
}
