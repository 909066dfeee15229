/**
 * The KV service: Range, RangeStream, Put, DeleteRange, Txn, Compact. Read-only transactions and
 * requests that are invalid regardless of the data are not proposed.
 * Source: etcdserverpb.KV.
 */
import { decodeCompaction, encodeCompaction } from "../../mvcc/admin_codec.ts";
import { ConditionalWriteReader } from "../../mvcc/conditional_write_reader.ts";
import { releaseParts } from "../../mvcc/part_pool.ts";
import { checkTxn, isWrite, someOp } from "../../mvcc/request_check.ts";
import { decodeTxn } from "../../mvcc/request_codec.ts";
import type { RequestOp, TxnRequest } from "../../mvcc/types.ts";
import type { UnaryCall } from "../../base/grpc/unary_call.ts";
import type { Method } from "../../base/grpc/server.ts";
import type { ServiceContext } from "./context.ts";
import { isMemberFailure, isOutdated } from "./errors.ts";
import { openRangeStream } from "./range_stream.ts";

/** @returns the service's methods by path */
export function kvMethods(context: ServiceContext): [string, Method][] {
  const service = "/etcdserverpb.KV/";
  const conditional = new ConditionalWriteReader();
  const write = context.command("txn");
  return [
    [`${service}Range`, { kind: "unary", run: (message, call) => range(context, message, call) }],
    [`${service}RangeStream`, { kind: "stream", open: (call) => openRangeStream(context, call) }],
    [`${service}Put`, context.command("put")],
    [`${service}DeleteRange`, context.command("deleteRange")],
    [`${service}Txn`, {
      kind: "unary",
      run(message, call) {
        const isConditional = conditional.read(message, 0, message.length) !== undefined;
        if (isConditional) write.run(message, call);
        else txn(context, message, call);
      },
    }],
    [`${service}Compact`, {
      kind: "unary",
      run: (message, call) => compact(context, message, call),
    }],
  ];
}

function range(context: ServiceContext, message: Uint8Array, call: UnaryCall): void {
  if (context.member.readPoint(message, call.beginReply())) return call.finishReply();
  context.asCaller(call, (caller) => {
    const kept = caller === null ? null : message.slice();
    context.member.range(message, caller, (result) => {
      if (result instanceof Uint8Array) call.reply(result);
      else if (!("kind" in result)) call.replyParts(result, () => releaseParts(result));
      else if (kept !== null && isOutdated(result)) range(context, kept, call);
      else context.fail(call, result);
    });
  });
}

function txn(context: ServiceContext, message: Uint8Array, call: UnaryCall): void {
  const request = decodeTxn(message);
  if (request.kind !== "txn") return context.fail(call, request);
  const wrong = checkTxn(request, context.options.maxTxnOps);
  if (wrong !== undefined) return context.fail(call, wrong);
  context.asCaller(call, (caller) => {
    if (someOp(request, isWrite)) return context.submit(call, { kind: "txn", message, caller });
    // The request's keys are views of the read buffer, and the read index takes a while.
    const bytes = message.slice();
    const kept = decodeTxn(bytes) as TxnRequest;
    const options = { serializable: !someOp(kept, isLinearizable), caller };
    context.member.readTxn(kept, options, (result) => {
      if (!isMemberFailure(result)) context.replyData(call, result);
      else if (isOutdated(result)) txn(context, bytes, call);
      else context.fail(call, result);
    });
  });
}

/** With `physical`, the response waits until this member has freed the history. */
function compact(context: ServiceContext, message: Uint8Array, call: UnaryCall): void {
  const { member } = context;
  context.asAdmin(call, (caller) => {
    const request = decodeCompaction(message);
    if ("kind" in request || !request.physical) {
      return context.submit(call, { kind: "compaction", message, caller });
    }
    member.submit("compaction", encodeCompaction(request), caller, (outcome) => {
      if (isMemberFailure(outcome)) context.fail(call, outcome);
      else void context.replyWith(call, member.finishCompaction());
    });
  });
}

const isLinearizable = (op: RequestOp): boolean => op.kind === "range" && !op.serializable;
