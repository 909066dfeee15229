/**
 * Ends the wait for writes that were lost with their leader. An etcd member waits about seven
 * seconds for such a write before it responds; the client waits only until the loss is proven.
 * After a change of leader the client sends the member two commands that change nothing, one after
 * the other. A member's commands reach the log in order, so a write that has no response after both
 * is not in the log. A slow member delays these commands as much as the write.
 */
import type { Timer } from "../interfaces.ts";
import { encodeLeaseRevoke } from "../mvcc/admin_codec.ts";
import { decodeStatus, decodeTerm } from "../wire/etcd/decode.ts";
import type { GrpcChannel, UnaryResult } from "../base/grpc/client.ts";
import { Pending } from "../base/pending.ts";
import { GrpcCode } from "../base/grpc/status.ts";

const POLL_MILLIS = 100;
/** The second one is sent when the member has applied the first entry of the new term. */
const COMMANDS = 2;
const STATUS = "/etcdserverpb.Maintenance/Status";
const LEASE_REVOKE = "/etcdserverpb.Lease/LeaseRevoke";
/** No lease has the ID 0: the command goes through the log, and the response is "not found". */
const NO_LEASE = encodeLeaseRevoke({ id: 0n });

interface Waiting {
  /** Raft's, when the write was sent. */
  readonly term: number;
  readonly giveUp: () => void;
}

export type Send = (
  channel: GrpcChannel,
  path: string,
  message: Uint8Array,
) => Promise<UnaryResult>;

export class LostWrites {
  readonly #timer: Timer;
  readonly #send: Send;
  readonly #onNoLeader: (channel: GrpcChannel) => void;
  readonly #pending = new Map<GrpcChannel, Pending<Waiting>>();
  readonly #retiring = new WeakSet<GrpcChannel>();
  #term = 0;

  /** @param onNoLeader called if a check finds that the connection's member has no leader */
  constructor(timer: Timer, send: Send, onNoLeader: (channel: GrpcChannel) => void) {
    this.#onNoLeader = onNoLeader;
    this.#timer = timer;
    this.#send = send;
  }

  /** @param message a response; its header has Raft's term */
  saw(message: Uint8Array): void {
    this.#term = Math.max(this.#term, decodeTerm(message));
  }

  /** @returns the response to a write on this connection, or null if the write is not in the log */
  async follow(channel: GrpcChannel, response: Promise<UnaryResult>): Promise<UnaryResult | null> {
    const { promise, resolve, reject } = Promise.withResolvers<UnaryResult | null>();
    response.then(resolve, reject);
    const known = this.#pending.get(channel);
    const pending = known ?? new Pending();
    const write = pending.add({ term: this.#term, giveUp: () => resolve(null) });
    if (known === undefined) {
      this.#pending.set(channel, pending);
      this.#checkLater(channel, pending);
    }
    try {
      return await promise;
    } finally {
      pending.delete(write);
    }
  }

  /** Retires a connection once its writes have ended; until then their checks need it. */
  retire(channel: GrpcChannel): void {
    if (this.#pending.has(channel)) this.#retiring.add(channel);
    else channel.retire();
  }

  /** Checks the writes that are still unanswered then. */
  #checkLater(channel: GrpcChannel, pending: Pending<Waiting>): void {
    const sent = [...pending.cells()];
    this.#timer.after(POLL_MILLIS, async () => {
      const slow = sent.flatMap(({ value }) => value ?? []);
      if (slow.length > 0) await this.#check(channel, slow);
      if (pending.size > 0) return this.#checkLater(channel, pending);
      this.#pending.delete(channel);
      if (this.#retiring.has(channel)) channel.retire();
    });
  }

  async #check(channel: GrpcChannel, slow: readonly Waiting[]): Promise<void> {
    const status = await this.#send(channel, STATUS, new Uint8Array(0));
    if (status.kind !== "message") return;
    this.saw(status.message);
    if (decodeStatus(status.message)?.leaderId === 0n) this.#onNoLeader(channel);
    const term = this.#term;
    const earlier = slow.filter((write) => write.term < term);
    if (earlier.length === 0) return;
    for (let i = 0; i < COMMANDS; i++) {
      const result = await this.#send(channel, LEASE_REVOKE, NO_LEASE);
      if (result.kind !== "status" || result.status.code !== GrpcCode.notFound) return;
    }
    for (const write of earlier) write.giveUp();
  }
}
