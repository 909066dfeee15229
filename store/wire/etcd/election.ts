/**
 * The Election service: one of many campaigners leads, and any client can read what it proclaims.
 * Source: v3electionpb.Election, etcd server/etcdserver/api/v3election.
 */
import type { Identity } from "../../mvcc/outcome.ts";
import { ProtoReader, type ProtoWriter } from "../../base/protobuf.ts";
import { encodeKeyValue } from "../../mvcc/response_codec.ts";
import type { KeyValue, RequestOp } from "../../mvcc/types.ts";
import type { Method, StreamingCall } from "../../base/grpc/server.ts";
import { GrpcCode } from "../../base/grpc/status.ts";
import type { ServiceContext } from "./context.ts";
import { KeyQueue, type Place, placesOf, Refusal, respondOnce } from "./key_queue.ts";

type Body = (
  message: Uint8Array,
  queue: KeyQueue,
) => Promise<{
  readonly revision: number;
  readonly write?: (writer: ProtoWriter) => void;
}>;

/** @returns the service's methods by path */
export function electionMethods(context: ServiceContext): [string, Method][] {
  const service = "/v3electionpb.Election/";
  const once = (body: Body): Method => ({
    kind: "stream",
    open: (call) =>
      respondOnce(
        context,
        call,
        (message, caller) => body(message, new KeyQueue(context.member, caller, call)),
      ),
  });
  return [
    [`${service}Campaign`, once(campaign)],
    [`${service}Proclaim`, once(proclaim)],
    [`${service}Resign`, once(resign)],
    [`${service}Leader`, once(leader)],
    [`${service}Observe`, {
      kind: "stream",
      open: (call) =>
        respondOnce(
          context,
          call,
          (message, caller) => observe(context, call, { message, caller }),
        ),
    }],
  ];
}

const campaign: Body = async (message, queue) => {
  const { name, lease, value } = readRequest(message, { name: 1, lease: 2, value: 3 });
  const entered = await queue.enter(name, lease, value);
  const { place } = entered;
  // A campaigner that is in the queue already may proclaim another value.
  if (!isEqual(entered.value, value)) await mustLead(queue, place, [putOf(place, value)]);
  await queue.waitForTurn(name, place);
  return {
    revision: (await queue.read({ kind: "range", key: place.key })).revision,
    write(writer) {
      const start = writer.beginMessage(2);
      writer.bytesField(1, name);
      writer.bytesField(2, place.key);
      writer.int64Field(3, place.createRevision);
      writer.bigField(4, place.lease);
      writer.endMessage(start);
    },
  };
};

const proclaim: Body = async (message, queue) => {
  const { value } = readRequest(message, { value: 2 });
  const place = readLeaderKey(message);
  return { revision: await mustLead(queue, place, [putOf(place, value)]) };
};

/** A client that does not lead any more has nothing to resign. */
const resign: Body = async (message, queue) => {
  const place = readLeaderKey(message);
  const { revision } = await queue.ifCreated(place, [{ kind: "deleteRange", key: place.key }]);
  return { revision };
};

const leader: Body = async (message, queue) => {
  const { name } = readRequest(message, { name: 1 });
  const { kvs: [kv], revision } = await queue.read(placesOf(name));
  if (kv === undefined) refuse("election: no leader");
  return { revision, write: (writer) => encodeKeyValue(writer, 2, kv) };
};

/** Sends each leader and each of its values, if they are still current when they are read. */
async function observe(
  context: ServiceContext,
  call: StreamingCall,
  { message, caller }: { readonly message: Uint8Array; readonly caller: Identity | null },
): Promise<never> {
  const queue = new KeyQueue(context.member, caller, call);
  const { name } = readRequest(message, { name: 1 });
  const places = placesOf(name);
  const send = (kv: KeyValue, revision: number) => {
    const writer = call.beginReply();
    context.writeHeader(writer, revision);
    encodeKeyValue(writer, 2, kv);
    call.sendReply();
  };
  for (;;) {
    const { kvs: [kv], revision } = await queue.read(places);
    if (kv === undefined) {
      const { key, rangeEnd } = places;
      await queue.watch({ key, rangeEnd, startRevision: revision + 1, noDelete: true }, () => true);
      continue;
    }
    send(kv, revision);
    await queue.watch({ key: kv.key, startRevision: revision + 1 }, (notice) => {
      for (const event of notice.events) {
        if (event.type === "delete") return true;
        send(event.kv, notice.revision);
      }
      return false;
    });
  }
}

/** @returns the revision at which the leader executed `then` */
async function mustLead(queue: KeyQueue, place: Place, then: RequestOp[]): Promise<number> {
  const { succeeded, revision } = await queue.ifCreated(place, then);
  if (!succeeded) refuse("election: not leader");
  return revision;
}

function putOf({ key, lease }: Place, value: Uint8Array): RequestOp {
  return { kind: "put", key, value, lease };
}

function refuse(message: string): never {
  throw new Refusal({ code: GrpcCode.unknown, message });
}

interface Request {
  name: Uint8Array;
  lease: bigint;
  value: Uint8Array;
}

/** @param numbers of the fields that the message has */
function readRequest(
  message: Uint8Array,
  numbers: { readonly name?: number; readonly lease?: number; readonly value?: number },
): Request {
  const reader = new ProtoReader(message);
  const request: Request = { name: new Uint8Array(0), lease: 0n, value: new Uint8Array(0) };
  while (reader.next()) {
    if (reader.field === numbers.name) request.name = reader.bytes().slice();
    else if (reader.field === numbers.lease) request.lease = reader.int64Big();
    else if (reader.field === numbers.value) request.value = reader.bytes().slice();
    else reader.skip();
  }
  return request;
}

/** Field 1: name 1, key 2, rev 3, lease 4. */
function readLeaderKey(message: Uint8Array): Place {
  const reader = new ProtoReader(message);
  const place = { key: new Uint8Array(0), createRevision: 0, lease: 0n };
  let isGiven = false;
  while (reader.next()) {
    if (reader.field !== 1) {
      reader.skip();
      continue;
    }
    isGiven = true;
    const leaderKey = reader.message();
    while (leaderKey.next()) {
      if (leaderKey.field === 2) place.key = leaderKey.bytes().slice();
      else if (leaderKey.field === 3) place.createRevision = leaderKey.int64();
      else if (leaderKey.field === 4) place.lease = leaderKey.int64Big();
      else leaderKey.skip();
    }
  }
  if (!isGiven) refuse('"leader" field must be provided');
  return place;
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}
