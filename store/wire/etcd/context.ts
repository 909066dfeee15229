/** Shared by all etcd services: the member, the caller's identity, and the usual responses. */
import { commonNameOf } from "../../base/http2/socket.ts";
import type { Identity } from "../../mvcc/outcome.ts";
import type { HeaderFields } from "../../mvcc/api.ts";
import type { ProtoWriter } from "../../base/protobuf.ts";
import { encodeResponse, HeaderEncoder } from "../../mvcc/response_codec.ts";
import type { AuthFailure, ResponseOp, StoreFailure } from "../../mvcc/types.ts";
import type { UnaryCall } from "../../base/grpc/unary_call.ts";
import type { Method } from "../../base/grpc/server.ts";
import { GrpcCode } from "../../base/grpc/status.ts";
import { writeAdminOutcome } from "./encode.ts";
import { isMemberFailure, statusOf } from "./errors.ts";
import type { MemberApi, MemberFailure, WireCommand } from "./member_api.ts";
import type { RejectionLog } from "../../base/rejection_log.ts";

export interface ServiceOptions {
  /** Largest request of a client, bytes; etcd's `--max-request-bytes`. */
  readonly maxRequestBytes: number;
  /** Operations in one transaction branch; etcd's `--max-txn-ops`. */
  readonly maxTxnOps: number;
  /** True if a client certificate's common name counts as an auth user. */
  readonly certificateUsers: boolean;
  readonly logRejection?: RejectionLog;
}

type Caller = { readonly kind: "caller"; readonly caller: Identity | null } | StoreFailure;

const ANONYMOUS: Caller = { kind: "caller", caller: null };

/** Failures that are logged, with their HTTP statuses. Others are normal results of requests. */
const REJECTIONS: Partial<Record<AuthFailure | MemberFailure["kind"], number>> = {
  authFailed: 401,
  invalidAuthToken: 401,
  noPasswordUser: 401,
  userEmpty: 401,
  permissionDenied: 403,
  tooManyRequests: 429,
};

export class ServiceContext {
  readonly member: MemberApi;
  readonly options: ServiceOptions;
  readonly #headers = new HeaderEncoder();
  #fields: HeaderFields;

  constructor(member: MemberApi, options: ServiceOptions) {
    this.member = member;
    this.options = options;
    this.#fields = headerFields(member);
  }

  /** Appends a ResponseHeader as field 1. */
  writeHeader(writer: ProtoWriter, revision: number): void {
    this.#headers.encode(writer, this.#currentFields(), revision);
  }

  /** The encoder keeps the bytes of one object's fields, so a new term makes a new object. */
  #currentFields(): HeaderFields {
    if (this.#fields.raftTerm !== this.member.raftTerm) this.#fields = headerFields(this.member);
    return this.#fields;
  }

  /** The caller's identity: by token, else by verified client certificate, else anonymous. */
  callerOf(call: UnaryCall): Caller {
    const auth = this.member.auth;
    if (!auth.enabled()) return ANONYMOUS;
    const token = tokenOf(call);
    if (token !== undefined) return auth.callerOfToken(token);
    const commonName = commonNameOf(call.peer);
    if (!this.options.certificateUsers || commonName === null || commonName === "") {
      return ANONYMOUS;
    }
    return { kind: "caller", caller: auth.callerOfCertificate(commonName) };
  }

  /**
   * For a call that has waited: users and roles can have changed, and its token can have expired.
   * @param caller the identity at the call's start
   * @returns the same user with the current permissions
   */
  currentCaller(call: UnaryCall, caller: Identity | null): Identity | null {
    if (caller !== null) return { user: caller.user, authRevision: this.member.auth.revision() };
    const found = this.callerOf(call);
    return found.kind === "caller" ? found.caller : null;
  }

  /** True for a wrong token, and for one whose user or `auth enable` is not applied here yet. */
  hasUnknownToken(call: UnaryCall): boolean {
    const { auth } = this.member;
    const token = tokenOf(call);
    return token !== undefined && !(auth.enabled() && auth.knowsToken(token));
  }

  /** Ends a call with etcd's status for a failure. */
  fail(call: UnaryCall, failure: MemberFailure): void {
    this.logRejection(call, failure);
    call.fail(statusOf(failure));
  }

  logRejection(call: UnaryCall, failure: MemberFailure): void {
    const code = REJECTIONS[failure.kind === "auth" ? failure.reason : failure.kind];
    if (code === undefined) return;
    const found = code === 403 ? this.callerOf(call) : ANONYMOUS;
    const user = found.kind === "caller" ? found.caller?.user : undefined;
    const reason = statusOf(failure).message;
    this.options.logRejection?.({ code, reason, user, address: call.peer.address });
  }

  /** True if the client requires a member with a leader. */
  requiresLeader(call: UnaryCall): boolean {
    return call.metadata("hasleader") === "true";
  }

  /** Fails the call of a client that requires a leader while none is known. */
  lacksLeader(call: UnaryCall): boolean {
    if (!this.requiresLeader(call)) return false;
    if (this.member.status().leaderId !== 0n) return false;
    this.failWithoutLeader(call);
    return true;
  }

  /**
   * etcd's client ends its watches after "no leader". A member that leaves knows no leader although
   * the cluster has one, so it reports its own end instead.
   */
  failWithoutLeader(call: UnaryCall): void {
    this.fail(call, { kind: this.member.isLeaving ? "stopped" : "noLeader" });
  }

  /** Runs `body` with the caller, or fails the call. */
  asCaller(call: UnaryCall, body: (caller: Identity | null) => void): void {
    if (this.lacksLeader(call)) return;
    const found = this.callerOf(call);
    if (found.kind !== "caller") return this.fail(call, found);
    body(found.caller);
  }

  /** Like `asCaller`, for operations that require root. */
  asAdmin(call: UnaryCall, body: (caller: Identity | null) => void): void {
    this.asCaller(call, (caller) => {
      const refused = this.member.auth.requireAdmin(caller);
      if (refused !== null) this.fail(call, refused);
      else body(caller);
    });
  }

  /** A method whose request bytes are proposed unchanged. */
  command(kind: WireCommand): Extract<Method, { readonly kind: "unary" }> {
    return {
      kind: "unary",
      run: (message, call) => {
        if (this.lacksLeader(call)) return;
        const found = this.callerOf(call);
        if (found.kind !== "caller") this.fail(call, found);
        else this.submit(call, { kind, message, caller: found.caller });
      },
    };
  }

  submit(
    call: UnaryCall,
    command: {
      readonly kind: WireCommand;
      readonly message: Uint8Array;
      readonly caller: Identity | null;
    },
  ): void {
    if (command.message.length > this.options.maxRequestBytes) {
      return this.fail(call, { kind: "requestTooLarge" });
    }
    this.member.submit(command.kind, command.message, command.caller, (outcome) => {
      if (isMemberFailure(outcome)) return this.fail(call, outcome);
      switch (outcome.kind) {
        case "put":
        case "range":
        case "deleteRange":
        case "txn":
          return this.replyData(call, outcome);
        default: {
          const revision = "revision" in outcome ? outcome.revision : this.member.revision;
          this.reply(call, (writer) => writeAdminOutcome(writer, outcome), revision);
        }
      }
    });
  }

  /** Responds to a data request. */
  replyData(call: UnaryCall, response: ResponseOp): void {
    encodeResponse(call.beginReply(), response, this.#headers, this.#currentFields());
    call.finishReply();
  }

  /** Responds with a header, followed by the fields that `body` writes. */
  reply(
    call: UnaryCall,
    body?: (writer: ProtoWriter) => void,
    revision = this.member.revision,
  ): void {
    const writer = call.beginReply();
    this.writeHeader(writer, revision);
    body?.(writer);
    call.finishReply();
  }

  /** Responds with an asynchronous outcome; a rejection is a bug and becomes an internal error. */
  async replyWith<T extends { readonly kind: string }>(
    call: UnaryCall,
    promised: Promise<T | MemberFailure>,
    body?: (writer: ProtoWriter, result: T) => void,
    revision?: number,
  ): Promise<void> {
    let result: T | MemberFailure;
    try {
      result = await promised;
    } catch (error) {
      const message = error instanceof Error ? error.message : "unknown";
      return call.fail({ code: GrpcCode.internal, message: `etcdserver: ${message}` });
    }
    if (isMemberFailure(result)) return this.fail(call, result);
    const response: T = result;
    this.reply(call, (writer) => body?.(writer, response), revision);
  }

  /** Ends a call whose message could not be decoded, with grpc-go's message. */
  malformed(call: UnaryCall): void {
    call.fail({
      code: GrpcCode.internal,
      message: "grpc: error unmarshalling request: proto: illegal wireType",
    });
  }
}

function tokenOf(call: UnaryCall): string | undefined {
  return call.metadata("token") ?? call.metadata("authorization");
}

function headerFields(member: MemberApi): HeaderFields {
  const { clusterId, memberId, raftTerm } = member;
  return { clusterId, memberId, raftTerm };
}
