/** Sends calls that all differ over TLS connections, as fast as possible or at a fixed rate. */
import { ProtoReader, ProtoWriter } from "../../store/base/protobuf.ts";
import { type ClientTls, RawClient } from "./raw_client.ts";
import { pause } from "./requests.ts";

/** kube-apiserver has one connection per resource; these are those of two servers. */
export const CONNECTIONS = 2;
/** No request is longer. */
const MAX_REQUEST_BYTES = 12 * 1024;

export interface Endpoint {
  readonly port: number;
  readonly tls: ClientTls;
}

/** Requests by their number. */
export interface Requests {
  readonly path: string;
  encode(writer: ProtoWriter, number: number): void;
  /** @returns false if the response is not the expected one */
  accept(response: ProtoReader, number: number): boolean;
}

/** Either a number of concurrent calls per connection, or a fixed rate (open loop). */
export type Pace =
  | { readonly connections: number; readonly inProgress: number }
  | { readonly perSecond: number };

export const FULL_LOAD = { connections: CONNECTIONS, inProgress: 32 } as const;

/** The store rejects more than 1,000 streams. */
const MAX_IN_PROGRESS = 900;

interface Call {
  readonly number: number;
  readonly dueMillis: number;
  isAccepted: boolean;
}

class Lane {
  client!: RawClient;
  readonly calls = new Map<number, Call>();
}

export class Calls implements Disposable {
  readonly #requests: Requests;
  readonly #lanes: Lane[] = [];
  readonly #writer = new ProtoWriter(MAX_REQUEST_BYTES);
  readonly #reader = new ProtoReader();
  /** Requests sent so far, which is the number of the next. */
  sent = 0;
  #latencies: number[] = [];
  #wanted = 0;
  #finished = Promise.withResolvers<void>();
  #refill: (lane: Lane) => void = () => {};

  private constructor(requests: Requests) {
    this.#requests = requests;
  }

  static async open({ port, tls }: Endpoint, requests: Requests): Promise<Calls> {
    const calls = new Calls(requests);
    // A connection can end while no caller waits.
    calls.#finished.promise.catch(() => {});
    for (let i = 0; i < CONNECTIONS; i++) {
      const lane = new Lane();
      lane.client = await RawClient.connect(port, requests.path, (bytes, start, end, id) => {
        const call = lane.calls.get(id)!;
        calls.#reader.open(bytes, start, end);
        call.isAccepted = requests.accept(calls.#reader, call.number);
      }, tls);
      lane.client.onEnd = (id) => calls.#end(lane, id);
      lane.client.onRead = () => calls.#refill(lane);
      lane.client.onLost = () => calls.#finished.reject(new Error("a connection was closed"));
      calls.#lanes.push(lane);
    }
    return calls;
  }

  /**
   * Sends the next requests.
   * @returns milliseconds from when each was due until its response
   * Errors: rejects if a call fails, or has an unexpected response.
   */
  async run(count: number, pace: Pace): Promise<number[]> {
    [this.#latencies, this.#wanted] = [[], count];
    this.#finished = Promise.withResolvers();
    const started = "perSecond" in pace
      ? this.#sendAtRate(count, pace.perSecond)
      : this.#sendAtMaximum(count, pace);
    await Promise.all([started, this.#finished.promise]);
    return this.#latencies;
  }

  #sendAtMaximum(count: number, pace: Exclude<Pace, { perSecond: number }>): void {
    const end = this.sent + count;
    const lanes = this.#lanes.slice(0, pace.connections);
    this.#refill = (lane) => {
      const most = lanes.includes(lane) ? pace.inProgress : 0;
      while (this.sent < end && hasRoom(lane, most)) this.#send(lane, performance.now());
      lane.client.flush();
    };
    lanes.forEach(this.#refill);
  }

  async #sendAtRate(count: number, perSecond: number): Promise<void> {
    const first = this.sent;
    const dues: number[] = [];
    this.#refill = (lane) => {
      while (this.sent - first < dues.length && hasRoom(lane, MAX_IN_PROGRESS)) {
        this.#send(lane, dues[this.sent - first]);
      }
      lane.client.flush();
    };
    for (let started = performance.now(), tick = 0; dues.length < count; tick++) {
      // Due now: the client's own timer is not part of the server's latency.
      const now = performance.now();
      while (dues.length < Math.min(count, (now - started) * perSecond / 1000)) dues.push(now);
      this.#refill(this.#lanes[tick % CONNECTIONS]);
      await pause(1);
    }
  }

  #send(lane: Lane, dueMillis: number): void {
    const number = this.sent++;
    this.#writer.reset();
    this.#requests.encode(this.#writer, number);
    lane.calls.set(lane.client.call(this.#writer.view()), { number, dueMillis, isAccepted: false });
  }

  #end(lane: Lane, id: number): void {
    const call = lane.calls.get(id);
    if (call === undefined || !lane.calls.delete(id)) return;
    if (!call.isAccepted) {
      this.#finished.reject(new Error(`call ${call.number} of ${this.#requests.path} failed`));
    } else if (this.#latencies.push(performance.now() - call.dueMillis) === this.#wanted) {
      this.#finished.resolve();
    }
  }

  [Symbol.dispose](): void {
    for (const { client } of this.#lanes) client.close();
  }
}

function hasRoom({ calls, client }: Lane, inProgress: number): boolean {
  return calls.size < inProgress && client.window > MAX_REQUEST_BYTES;
}
