/**
 * The Lease service: grant, revoke, keep alive, time to live, list.
 * Source: etcdserverpb.Lease.
 */
import { decodeLeaseGrant, encodeLeaseGrant } from "../../mvcc/admin_codec.ts";
import { ProtoReader } from "../../base/protobuf.ts";
import type { UnaryCall } from "../../base/grpc/unary_call.ts";
import type { Method, StreamingCall } from "../../base/grpc/server.ts";
import { asUser } from "./access.ts";
import type { ServiceContext } from "./context.ts";
import { isMemberFailure, isOutdated } from "./errors.ts";

/** @returns the service's methods by path */
export function leaseMethods(context: ServiceContext): [string, Method][] {
  const service = "/etcdserverpb.Lease/";
  return [
    [`${service}LeaseGrant`, {
      kind: "unary",
      run: (message, call) => grant(context, message, call),
    }],
    [`${service}LeaseRevoke`, {
      kind: "unary",
      run: (message, call) =>
        asUser(
          context,
          call,
          (caller) => context.submit(call, { kind: "leaseRevoke", message, caller }),
        ),
    }],
    [`${service}LeaseKeepAlive`, { kind: "stream", open: (call) => keepAlive(context, call) }],
    [`${service}LeaseTimeToLive`, {
      kind: "unary",
      run: (message, call) => timeToLive(context, message, call),
    }],
    [`${service}LeaseLeases`, { kind: "unary", run: (_, call) => leases(context, call) }],
  ];
}

/** A grant without an id gets one here, because applying a command must not draw random numbers. */
function grant(context: ServiceContext, message: Uint8Array, call: UnaryCall): void {
  const request = decodeLeaseGrant(message);
  if ("kind" in request) return context.fail(call, request);
  const bytes = request.id !== 0n
    ? message
    : encodeLeaseGrant({ ...request, id: context.member.newLeaseId() });
  asUser(context, call, (caller) => {
    context.submit(call, { kind: "leaseGrant", message: bytes, caller });
  });
}

/** The `ID` of any lease request is field 1, except in a grant. */
function leaseId(message: Uint8Array): { id: bigint; keys: boolean } | null {
  const reader = new ProtoReader(message);
  let id = 0n;
  let keys = false;
  while (reader.next()) {
    if (reader.field === 1) id = reader.int64Big();
    else if (reader.field === 2) keys = reader.bool();
    else reader.skip();
  }
  return reader.failed ? null : { id, keys };
}

function keepAlive(context: ServiceContext, call: StreamingCall): void {
  let waiting = 0;
  let ended = false;
  const endIfDone = () => {
    if (ended && waiting === 0) call.end();
  };
  call.onEnd = () => {
    ended = true;
    endIfDone();
  };
  call.onMessage = (message) => {
    const request = leaseId(message);
    if (request === null) return context.malformed(call);
    const found = context.callerOf(call);
    if (found.kind !== "caller") return context.fail(call, found);
    // As in etcd, a renewal never counts for a later revision.
    const { revision } = context.member;
    waiting++;
    context.member.leaseKeepAlive(request.id, (result) => {
      waiting--;
      // As in etcd, the response for a lease that does not exist has a TTL of 0.
      if (isMemberFailure(result) && result.kind !== "leaseNotFound") {
        return context.fail(call, result);
      }
      const ttlSeconds = isMemberFailure(result) ? 0 : result.ttlSeconds;
      const writer = call.beginReply();
      context.writeHeader(writer, revision);
      writer.bigField(2, request.id);
      writer.int64Field(3, ttlSeconds);
      call.sendReply();
      endIfDone();
    }, found.caller);
  };
}

function timeToLive(context: ServiceContext, message: Uint8Array, call: UnaryCall): void {
  const request = leaseId(message);
  if (request === null) return context.malformed(call);
  asUser(context, call, (caller) => {
    const response = context.member.leaseTimeToLive(request.id, { keys: request.keys, caller });
    void context.replyWith(call, response, (writer, lease) => {
      writer.bigField(2, lease.id);
      writer.int64Field(3, lease.ttlSeconds);
      writer.int64Field(4, lease.grantedTtlSeconds);
      for (const key of lease.keys) writer.bytesFieldAlways(5, key);
    });
  });
}

function leases(context: ServiceContext, call: UnaryCall): void {
  asUser(context, call, async (caller) => {
    const list = await context.member.leases(caller);
    if (isOutdated(list)) return leases(context, call);
    if (isMemberFailure(list)) return context.fail(call, list);
    context.reply(call, (writer) => {
      for (const id of list.ids) {
        const start = writer.beginMessage(2);
        writer.bigField(1, id);
        writer.endMessage(start);
      }
    });
  });
}
