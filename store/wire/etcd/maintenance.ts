/**
 * The Maintenance service: alarms, status, defragment, hashes, snapshot, leader, downgrade.
 * Snapshots are streamed at the client's pace, not held in memory.
 * Source: etcdserverpb.Maintenance.
 */
import { createHash } from "node:crypto";
import { decodeAlarm } from "../../mvcc/admin_codec.ts";
import type { UnaryCall } from "../../base/grpc/unary_call.ts";
import type { Method, StreamingCall } from "../../base/grpc/server.ts";
import { GrpcCode } from "../../base/grpc/status.ts";
import { decodeRequest } from "../messages.ts";
import { asUser } from "./access.ts";
import type { ServiceContext } from "./context.ts";
import { writeAdminOutcome } from "./encode.ts";
import { isMemberFailure } from "./errors.ts";
import type { SnapshotStream } from "./member_api.ts";

const DOWNGRADE_ACTIONS = ["validate", "enable", "cancel"] as const;

const SNAPSHOT_PAGE_BYTES = 512;

type Run = (message: Uint8Array, call: UnaryCall) => void;

/** @returns the service's methods by path */
export function maintenanceMethods(context: ServiceContext): [string, Method][] {
  const service = "/etcdserverpb.Maintenance/";
  const { member } = context;
  const unary = (run: Run): Method => ({ kind: "unary", run });
  return [
    [`${service}Alarm`, unary((message, call) => alarm(context, message, call))],
    [`${service}Status`, unary((_, call) => asUser(context, call, () => status(context, call)))],
    [
      `${service}Defragment`,
      // A compaction also frees the segments that it empties, so nothing else is left to do.
      unary((_, call) =>
        context.asAdmin(call, () => void context.replyWith(call, member.finishCompaction()))
      ),
    ],
    [
      `${service}Hash`,
      unary((_, call) =>
        context.asAdmin(
          call,
          () =>
            void context.replyWith(call, member.hash(), (writer, result) => {
              writer.int64Field(2, result.hash);
            }),
        )
      ),
    ],
    [`${service}HashKV`, unary((message, call) => hashKv(context, message, call))],
    [`${service}Snapshot`, { kind: "stream", open: (call) => openSnapshot(context, call) }],
    [`${service}MoveLeader`, unary((message, call) => moveLeader(context, message, call))],
    [`${service}Downgrade`, unary((message, call) => downgrade(context, message, call))],
  ];
}

/** Only a change of alarms goes through the log. */
function alarm(context: ServiceContext, message: Uint8Array, call: UnaryCall): void {
  const request = decodeAlarm(message);
  if ("kind" in request) return context.fail(call, request);
  if (request.action !== "get") {
    return context.asAdmin(call, (caller) => {
      context.submit(call, { kind: "alarm", message, caller });
    });
  }
  asUser(context, call, () => {
    const alarms = context.member.alarms().filter(({ alarm: type }) =>
      request.alarm === "none" || request.alarm === type
    );
    context.reply(call, (writer) => writeAdminOutcome(writer, { kind: "alarms", alarms }));
  });
}

function status(context: ServiceContext, call: UnaryCall): void {
  const now = context.member.status();
  context.reply(call, (writer) => {
    writer.stringField(2, now.version);
    writer.int64Field(3, now.dbSizeBytes);
    writer.bigField(4, now.leaderId);
    writer.int64Field(5, now.raftIndex);
    writer.int64Field(6, now.raftTerm);
    writer.int64Field(7, now.raftAppliedIndex);
    for (const error of now.errors) writer.stringField(8, error);
    writer.int64Field(9, now.dbSizeInUseBytes);
    writer.boolField(10, now.isLearner);
    writer.stringField(11, now.storageVersion);
    writer.int64Field(12, now.dbSizeQuotaBytes);
    const start = writer.beginMessage(13);
    writer.boolField(1, now.downgrade.enabled);
    writer.stringField(2, now.downgrade.targetVersion);
    writer.endMessage(start);
  });
}

function hashKv(context: ServiceContext, message: Uint8Array, call: UnaryCall): void {
  const revision = decodeRequest<{ revision: bigint }>("HashKVRequest", message)?.revision;
  if (revision === undefined) return context.malformed(call);
  context.asAdmin(call, () => {
    void context.replyWith(call, context.member.hashKv(Number(revision)), (writer, result) => {
      writer.int64Field(2, result.hash);
      writer.int64Field(3, result.compactRevision);
      writer.int64Field(4, result.revision);
    });
  });
}

function moveLeader(context: ServiceContext, message: Uint8Array, call: UnaryCall): void {
  const target = decodeRequest<{ targetID: bigint }>("MoveLeaderRequest", message)?.targetID;
  if (target === undefined) return context.malformed(call);
  context.asAdmin(call, () => {
    if (context.member.status().leaderId !== context.member.memberId) {
      return context.fail(call, { kind: "notLeader" });
    }
    void context.replyWith(call, context.member.moveLeader(target));
  });
}

function downgrade(context: ServiceContext, message: Uint8Array, call: UnaryCall): void {
  const request = decodeRequest<{ action: number; version: string }>("DowngradeRequest", message);
  if (request === null) return context.malformed(call);
  const name = DOWNGRADE_ACTIONS[request.action];
  if (name === undefined) {
    return call.fail({
      code: GrpcCode.invalidArgument,
      message: "etcdserver: wrong downgrade target version format",
    });
  }
  context.asAdmin(call, () => {
    void context.replyWith(
      call,
      context.member.downgrade(name, request.version),
      (writer, result) => writer.stringField(2, result.version),
    );
  });
}

/** The request carries nothing, so the snapshot starts with its message or the end of requests. */
function openSnapshot(context: ServiceContext, call: StreamingCall): void {
  let started = false;
  const start = () => {
    if (started) return;
    started = true;
    context.asAdmin(call, () => void sendSnapshot(context, call));
  };
  call.onMessage = start;
  call.onEnd = start;
}

async function sendSnapshot(context: ServiceContext, call: StreamingCall): Promise<void> {
  const snapshot = await context.member.snapshot();
  if (isMemberFailure(snapshot)) return context.fail(call, snapshot);
  try {
    await sendSlices(context, call, snapshot);
    call.end();
  } catch (error) {
    const message = error instanceof Error ? error.message : "unknown";
    call.fail({ code: GrpcCode.internal, message: `etcdserver: snapshot failed: ${message}` });
  } finally {
    snapshot.close();
  }
}

/**
 * Every slice, zeros up to a whole page, and the SHA-256 of all that. Clients expect the digest
 * after a multiple of 512 bytes.
 */
async function sendSlices(
  context: ServiceContext,
  call: StreamingCall,
  snapshot: SnapshotStream,
): Promise<void> {
  const digest = createHash("sha256");
  const { version } = context.member.status();
  let left = snapshot.totalBytes;
  let sent = 0;
  const send = async (blob: Uint8Array) => {
    const writer = call.beginReply();
    context.writeHeader(writer, context.member.revision);
    writer.int64Field(2, left);
    writer.bytesField(3, blob);
    writer.stringField(4, version);
    if (call.sendReply() || call.over) return;
    await new Promise<void>((resolve) => {
      call.onDrain = resolve;
      call.onCancel = resolve;
    });
  };
  const sendDigested = async (slice: Uint8Array) => {
    digest.update(slice);
    sent += slice.length;
    left = Math.max(0, left - slice.length);
    await send(slice);
  };
  for (let slice = await snapshot.next(); slice !== null; slice = await snapshot.next()) {
    if (call.over) return;
    await sendDigested(slice);
  }
  const padding = (SNAPSHOT_PAGE_BYTES - sent % SNAPSHOT_PAGE_BYTES) % SNAPSHOT_PAGE_BYTES;
  if (padding > 0) await sendDigested(new Uint8Array(padding));
  left = 0;
  await send(new Uint8Array(digest.digest()));
}
