/**
 * The requests of the store's bench as protobuf, and h2load that repeats one of them. Only
 * successful HTTP responses count; `checkCall` verifies the gRPC status once.
 */
import { ProtoWriter } from "../../store/base/protobuf.ts";
import { encodePut, encodeRange, encodeTxn } from "../../store/mvcc/request_codec.ts";
import { frameMessage } from "../../store/base/grpc/framing.ts";
import { GrpcChannel } from "../../store/base/grpc/client.ts";
import { requireTool } from "../../tests/system/tools.ts";
import { RawClient } from "./raw_client.ts";

export const VALUE_BYTES = 256;
/** Their messages fit into the first window of a connection. */
const CALLS_UNDER_WAY = 128;

export const PATHS = {
  put: "/etcdserverpb.KV/Put",
  range: "/etcdserverpb.KV/Range",
  txn: "/etcdserverpb.KV/Txn",
  compact: "/etcdserverpb.KV/Compact",
  watch: "/etcdserverpb.Watch/Watch",
  leaseGrant: "/etcdserverpb.Lease/LeaseGrant",
  leaseKeepAlive: "/etcdserverpb.Lease/LeaseKeepAlive",
} as const;

const encoder = new TextEncoder();

/** @returns the key of a number, 17 bytes, in the order of numbers */
export function keyOf(number: number): Uint8Array {
  return encoder.encode(`/bench/${String(number).padStart(10, "0")}`);
}

/** @returns a value that does not compress to nothing; the same for the same number */
export function valueOf(number: number): Uint8Array {
  const value = new Uint8Array(VALUE_BYTES);
  let state = (number + 1) * 2654435761 >>> 0;
  for (let i = 0; i < VALUE_BYTES; i++) {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    value[i] = state >>> 24;
  }
  return value;
}

function encoded(encode: (writer: ProtoWriter) => void): Uint8Array {
  const writer = new ProtoWriter(512);
  encode(writer);
  return writer.finish();
}

export function putMessage(number: number): Uint8Array {
  return encoded((writer) =>
    encodePut(writer, { kind: "put", key: keyOf(number), value: valueOf(number) })
  );
}

export function rangeMessage(number: number, options: { serializable: boolean }): Uint8Array {
  return encoded((writer) =>
    encodeRange(writer, { kind: "range", key: keyOf(number), ...options })
  );
}

/** Every key from `first` to before `end`. */
export function listMessage(first: number, end: number): Uint8Array {
  return encoded((writer) =>
    encodeRange(writer, { kind: "range", key: keyOf(first), rangeEnd: keyOf(end) })
  );
}

/**
 * Like a Kubernetes update: compare the key's revision, then put, or else get. h2load repeats one
 * message, so the comparison is one that always succeeds.
 */
export function updateMessage(number: number): Uint8Array {
  const key = keyOf(number);
  return encoded((writer) =>
    encodeTxn(writer, {
      kind: "txn",
      compare: [{ key, target: "mod", result: "greater", value: 0 }],
      success: [{ kind: "put", key, value: valueOf(number) }],
      failure: [{ kind: "range", key }],
    })
  );
}

export interface Load {
  readonly port: number;
  readonly path: string;
  readonly message: Uint8Array;
  readonly connections: number;
  readonly streams: number;
  readonly seconds: number;
}

export interface LoadResult {
  readonly perSecond: number;
  readonly done: number;
}

/**
 * Repeats one message for some seconds.
 * Errors: throws if any call failed.
 */
export async function runLoad(load: Load): Promise<LoadResult> {
  return parseLoad(await runH2load(load));
}

/** As `runLoad`, without a result: a server that has just started may not respond in time. */
export async function warmUp(load: Load): Promise<void> {
  await runH2load(load);
}

async function runH2load(load: Load): Promise<string> {
  const body = await Deno.makeTempFile({ prefix: "balsa-bench-" });
  try {
    await Deno.writeFile(body, frameMessage(load.message));
    const { stdout } = await new Deno.Command(requireTool("h2load"), {
      args: [
        ...["-t", "1", "-c", String(load.connections), "-m", String(load.streams)],
        ...["-D", `${Math.round(load.seconds * 1000)}ms`, "-d", body],
        ...["-H", "content-type: application/grpc", "-H", "te: trailers"],
        `http://127.0.0.1:${load.port}${load.path}`,
      ],
    }).output();
    return new TextDecoder().decode(stdout);
  } finally {
    await Deno.remove(body);
  }
}

function parseLoad(text: string): LoadResult {
  const perSecond = Number(/^finished in .*?, ([\d.]+) req\/s/m.exec(text)?.[1]);
  const counts = /^requests: .*?(\d+) done, (\d+) succeeded, (\d+) failed/m.exec(text);
  const done = Number(counts?.[1]);
  if (!(perSecond > 0) || counts?.[1] !== counts?.[2]) throw new Error(`h2load:\n${text}`);
  return { perSecond, done };
}

/** A gRPC connection to a member. */
export function connect(port: number): Promise<GrpcChannel> {
  return GrpcChannel.connect({
    address: `127.0.0.1:${port}`,
    now: () => performance.now(),
    after: (delay, callback) => {
      const timer = setTimeout(callback, delay);
      return () => clearTimeout(timer);
    },
    connectTimeoutMillis: 5_000,
  });
}

/** One call. @returns the response. Errors: throws when the status is not OK. */
export async function call(
  channel: GrpcChannel,
  path: string,
  message: Uint8Array,
): Promise<Uint8Array> {
  const result = await channel.unary(path, message);
  if (result.kind === "message") return result.message;
  throw new Error(`${path}: ${result.status.code} ${result.status.message}`);
}

/** Makes `count` calls, many at a time. Errors: throws when one fails. */
export async function callMany({ port, path, count, messageOf }: {
  readonly port: number;
  readonly path: string;
  readonly count: number;
  readonly messageOf: (call: number) => Uint8Array;
}): Promise<void> {
  let [sent, answered, ended] = [0, 0, 0];
  const finished = Promise.withResolvers<void>();
  const connectOne = () => RawClient.connect(port, path, () => void answered++);
  const clients = [await connectOne(), await connectOne()];
  for (const client of clients) {
    const open = new Set<number>();
    const send = () => {
      while (sent < count && open.size < CALLS_UNDER_WAY && client.window > 2 * VALUE_BYTES) {
        open.add(client.call(messageOf(sent++)));
      }
    };
    client.onRead = send;
    client.onLost = () => finished.reject(new Error(`${path}: the server closed the connection`));
    client.onEnd = (id) => {
      if (open.delete(id) && ++ended === count) finished.resolve();
    };
    send();
    client.flush();
  }
  await finished.promise.finally(() => clients.forEach((client) => client.close()));
  if (answered < count) throw new Error(`${path}: ${count - answered} of ${count} calls failed`);
}

/** Puts keys `0..count`. */
export function fill(port: number, count: number): Promise<void> {
  return callMany({ port, path: PATHS.put, count, messageOf: putMessage });
}

export function pause(millis: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, millis));
}
