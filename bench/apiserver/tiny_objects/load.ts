/**
 * A load of HTTP/2 requests that can differ from each other, which h2load's can't. At a fixed rate,
 * a latency counts from the time at which its request was due, so that no stall is left out.
 */
import { once } from "node:events";
import { connect } from "node:tls";
import { ConnectionDriver } from "../../../store/base/http2/driver.ts";
import { OutputBuffer } from "../../../store/base/http2/frames.ts";
import { HpackEncoder } from "../../../store/base/http2/hpack.ts";
import { socketOfTls } from "../../../store/base/http2/socket.ts";

export interface Server {
  /** `https://127.0.0.1:6443` */
  readonly server: string;
  /** CA certificate, PEM. */
  readonly ca: string;
  readonly token: string;
}

export interface LoadRequest {
  readonly method: string;
  readonly path: string;
  /** Media type of the body; absent = JSON. */
  readonly type?: string;
  readonly body?: Uint8Array;
}

export interface Load {
  readonly requests: number;
  readonly requestOf: (index: number) => LoadRequest;
  /** Absent = as fast as the server responds. */
  readonly perSecond?: number;
}

export interface LoadOutcome {
  readonly requests: number;
  readonly requestsPerSecond: number;
  readonly p50Millis: number;
  readonly p99Millis: number;
  readonly maxMillis: number;
}

const CONNECTIONS = 8;
/** Concurrent requests of a connection without a fixed rate, and at most with one. */
const [STREAMS, MAX_STREAMS] = [8, 64];
const TICK_MILLIS = 1;

interface Connection {
  readonly driver: ConnectionDriver;
  /** @param done receives the status, or 0 if the stream was reset */
  readonly send: (request: LoadRequest, done: (status: number) => void) => void;
}

async function open({ server, ca, token }: Server): Promise<Connection> {
  const { hostname: host, port, host: authority } = new URL(server);
  const socket = connect({ host, port: Number(port || 443), ca, ALPNProtocols: ["h2"] });
  await once(socket, "secureConnect");
  const now = () => performance.now();
  const driver = new ConnectionDriver(socketOfTls(socket), { role: "client", now });
  driver.start();
  // Indexes fields, as Go's client does.
  const encoder = new HpackEncoder();
  const block = new OutputBuffer(1024);
  const authorization = `Bearer ${token}`;
  const headOf = ({ method, path, type = "application/json" }: LoadRequest) => {
    block.length = 0;
    encoder.field(block, ":method", method);
    encoder.field(block, ":scheme", "https");
    encoder.field(block, ":authority", authority);
    encoder.field(block, ":path", path);
    encoder.field(block, "authorization", authorization);
    encoder.field(block, "content-type", type);
    return block.copy();
  };
  let last: LoadRequest | null = null;
  let repeated: Uint8Array | null = null;
  const send: Connection["send"] = (request, done) => {
    const { body } = request;
    // From the second time on all fields are indexed, and the block no longer changes.
    repeated = request === last ? repeated ?? headOf(request) : null;
    last = request;
    const stream = driver.connection.request(repeated ?? headOf(request), body === undefined);
    Object.assign(stream, { onEnd: () => done(stream.headers.status), onReset: () => done(0) });
    if (body !== undefined) stream.end(body);
  };
  return { driver, send };
}

/** Errors: rejects if a response is not 2xx. */
export async function runLoad(server: Server, load: Load): Promise<LoadOutcome> {
  const connections = await Promise.all(Array.from({ length: CONNECTIONS }, () => open(server)));
  const { requests, perSecond } = load;
  const streams = perSecond === undefined ? STREAMS : MAX_STREAMS;
  const free = Array.from({ length: streams }, () => connections).flat();
  const millis = new Float64Array(requests);
  const finished = Promise.withResolvers<void>();
  const started = performance.now();
  let [sent, answered] = [0, 0];
  const sendDue = () => {
    const now = performance.now();
    while (sent < requests && free.length > 0) {
      const due = perSecond === undefined ? now : started + sent * 1000 / perSecond;
      if (due > now) return;
      const [connection, request] = [free.shift()!, load.requestOf(sent++)];
      connection.send(request, (status) => {
        if (status < 200 || status > 299) {
          return finished.reject(new Error(`${request.method} ${request.path}: status ${status}`));
        }
        millis[answered++] = performance.now() - due;
        free.push(connection);
        if (answered === requests) finished.resolve();
        else sendDue();
      });
    }
  };
  const timer = setInterval(sendDue, TICK_MILLIS);
  try {
    await finished.promise;
  } finally {
    clearInterval(timer);
    for (const { driver } of connections) driver.destroy();
  }
  const requestsPerSecond = requests * 1000 / (performance.now() - started);
  millis.sort();
  const [p50Millis, p99Millis] = [0.5, 0.99].map((share) => millis[Math.floor(requests * share)]);
  return { requests, requestsPerSecond, p50Millis, p99Millis, maxMillis: millis[requests - 1] };
}
