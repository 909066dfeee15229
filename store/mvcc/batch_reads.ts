/**
 * Finds the stored values that applying a batch will read, so that they can be loaded before it
 * begins. No outcome depends on the result: a value that is missed is read when it is needed.
 */
import { decodeLeaseRevoke } from "./admin_codec.ts";
import { RequestAuth } from "./auth/request_auth.ts";
import { BatchReader, COMMAND, CommandView } from "./command.ts";
import { ConditionalWriteReader } from "./conditional_write_reader.ts";
import { DeltaTxns } from "./delta_txn.ts";
import type { MachineState } from "./machine_state.ts";
import { PutReader } from "./put_reader.ts";
import { checkTxn } from "./request_check.ts";
import { decodeDeleteRange, decodePut, decodeTxn } from "./request_codec.ts";
import { selectRange } from "./storage/range.ts";
import type { RangeRequest, RequestOp } from "./types.ts";
import { isFailure } from "./outcome.ts";
import type { WatchHub } from "./watch/watch_hub.ts";

export class BatchReads {
  readonly #state: MachineState;
  readonly #hub: WatchHub;
  readonly #maxTxnOps: number;
  readonly #auth: RequestAuth;
  readonly #command = new CommandView();
  readonly #put = new PutReader();
  readonly #conditional = new ConditionalWriteReader();
  readonly #deltas = new DeltaTxns();
  /** Versions that the commands read, and those that they replace or delete. */
  #read: number[] = [];
  #replaced: number[] = [];

  constructor(state: MachineState, hub: WatchHub, maxTxnOps: number) {
    this.#state = state;
    this.#hub = hub;
    this.#maxTxnOps = maxTxnOps;
    this.#auth = new RequestAuth(state);
  }

  /** @returns the versions, some possibly twice */
  find(batch: Uint8Array): number[] {
    this.#read = [];
    this.#replaced = [];
    const command = this.#command;
    for (const reader = new BatchReader(batch); reader.next();) {
      command.parse(batch, reader.start, reader.end);
      if (!command.failed) this.#addCommand(batch, command.bodyStart, reader.end);
    }
    return this.#read.concat(this.#hub.filterPrevious(this.#replaced));
  }

  #addCommand(bytes: Uint8Array, start: number, end: number): void {
    const { kv, leases } = this.#state;
    const { kind } = this.#command;
    if (kind === COMMAND.txn) this.#addTxn(bytes, start, end, false);
    else if (kind === COMMAND.deltaTxn) {
      const request = this.#deltas.withoutValue(bytes.subarray(start, end));
      if (request !== null) this.#addTxn(request, 0, request.length, true);
    } else if (kind === COMMAND.put) {
      if (!this.#put.read(bytes, start, end)) return;
      if (!this.#put.hasNoFlags) this.#addRequest(decodePut(bytes.subarray(start, end)));
      else if (this.#hub.showsPrevious) this.#replaced.push(this.#existing(this.#put));
    } else if (kind === COMMAND.deleteRange) {
      this.#addRequest(decodeDeleteRange(bytes.subarray(start, end)));
    } else if (kind === COMMAND.leaseRevoke && this.#hub.showsPrevious) {
      const request = decodeLeaseRevoke(bytes.subarray(start, end));
      const lease = "kind" in request ? undefined : leases.get(request.id);
      for (const id of lease?.keys ?? []) this.#replaced.push(kv.keys.newest(id));
    }
  }

  #addTxn(bytes: Uint8Array, start: number, end: number, isDelta: boolean): void {
    const write = this.#conditional;
    if (write.read(bytes, start, end) !== undefined) {
      if (write.requiredRevision === 0 && !write.readsOnFailure) return;
      const version = this.#existing(write.put);
      if (write.holds(version === 0 ? 0 : this.#state.kv.versions.revisionOf(version))) {
        (isDelta ? this.#read : this.#replaced).push(version);
        return;
      }
      if (!write.readsOnFailure) return;
    }
    this.#addRequest(decodeTxn(bytes.subarray(start, end)));
  }

  /** A request that will be rejected causes no reads. */
  #addRequest(request: ReturnType<typeof decodeTxn> | RequestOp): void {
    if (isFailure(request)) return;
    const txn = request.kind === "txn"
      ? request
      : { kind: "txn", compare: [], success: [request], failure: [] } as const;
    const failure = checkTxn(txn, this.#maxTxnOps) ?? this.#auth.txn(txn, this.#command.identity);
    if (failure === undefined) this.#addOp(txn);
  }

  #addOp(op: RequestOp): void {
    if (op.kind === "txn") {
      for (const one of op.compare) if (one.target === "value") this.#select(one, this.#read);
      for (const inner of [...op.success, ...op.failure]) this.#addOp(inner);
    } else if (op.kind === "range") {
      if (op.sortTarget === "value") {
        this.#select({ ...op, sortTarget: "key", limit: 0 }, this.#read);
      } else if (!op.keysOnly) this.#select(op, this.#read);
    } else if (op.prevKv || (op.kind === "put" && (op.ignoreValue || op.ignoreLease))) {
      this.#select(op, this.#read);
    } else if (this.#hub.showsPrevious) this.#select(op, this.#replaced);
  }

  #select(range: Omit<RangeRequest, "kind">, into: number[]): void {
    const selected = selectRange(this.#state.kv, { ...range, kind: "range" });
    if (selected.kind === "selection") {
      for (const version of selected.versions) {
        into.push(version);
      }
    }
  }

  /** @returns 0 if the key does not exist */
  #existing({ keyBytes, keyStart, keyEnd }: PutReader): number {
    const { kv } = this.#state;
    const version = kv.newestOf(keyBytes, keyStart, keyEnd);
    return version === 0 || kv.versions.isTombstone(version) ? 0 : version;
  }
}
