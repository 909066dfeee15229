/**
 * Open-loop load: calls at a fixed rate, which gives the latency that independent clients see.
 * Latencies include the time that a call waits to be sent, so stalls count. Responses are not
 * decoded.
 */
import { RawClient } from "./raw_client.ts";
import { pause } from "./requests.ts";

/** Due calls are sent at this interval. */
const TICK_MILLIS = 1;
/** Per connection; the store rejects more than 1,000. */
const MAX_STREAMS = 900;
const DRAIN_MILLIS = 10_000;

export interface OpenLoop {
  readonly port: number;
  readonly path: string;
  readonly connections: number;
  readonly perSecond: number;
  readonly millis: number;
  /** Message of the n-th call. */
  readonly messageOf: (call: number) => Uint8Array;
  /** Called about once a tick with the milliseconds since the start. */
  readonly onTick?: (elapsed: number) => void;
}

/** One connection: calls that wait for room, and when those under way were due. */
class Lane {
  readonly client: RawClient;
  readonly waiting: { readonly message: Uint8Array; readonly due: number }[] = [];
  readonly dueOf = new Map<number, number>();
  #hasMessage = new Set<number>();

  private constructor(client: RawClient) {
    this.client = client;
  }

  /** @param onDone gets the time at which a call was due, and whether it got a response */
  static async open(
    loop: Pick<OpenLoop, "port" | "path">,
    onDone: (due: number, answered: boolean) => void,
  ): Promise<Lane> {
    const lane: Lane = new Lane(
      await RawClient.connect(loop.port, loop.path, (_bytes, _start, _end, id) => {
        lane.#hasMessage.add(id);
      }),
    );
    lane.client.onEnd = (id) => {
      const due = lane.dueOf.get(id);
      if (due === undefined || !lane.dueOf.delete(id)) return;
      onDone(due, lane.#hasMessage.delete(id));
    };
    lane.client.onRead = () => lane.send();
    return lane;
  }

  send(): void {
    let sent = 0;
    for (const { message, due } of this.waiting) {
      if (this.dueOf.size >= MAX_STREAMS || this.client.window <= message.length + 5) break;
      this.dueOf.set(this.client.call(message), due);
      sent++;
    }
    this.waiting.splice(0, sent);
  }
}

/**
 * Runs the calls.
 * @returns milliseconds per call; a call that failed or didn't return counts as the whole run
 */
export async function openLoop(loop: OpenLoop): Promise<number[]> {
  const { perSecond, millis, messageOf, onTick } = loop;
  const latencies: number[] = [];
  const onDone = (due: number, answered: boolean) => {
    latencies.push(answered ? performance.now() - due : millis);
  };
  const lanes = await Promise.all(
    Array.from({ length: loop.connections }, () => Lane.open(loop, onDone)),
  );
  const begun = performance.now();
  let calls = 0;
  for (let now = begun; now - begun < millis; now = performance.now()) {
    onTick?.(now - begun);
    for (; calls < (now - begun) * perSecond / 1000; calls++) {
      // Due now: the client's own timer is not part of the server's latency.
      lanes[calls % lanes.length].waiting.push({ message: messageOf(calls), due: now });
    }
    for (const lane of lanes) {
      lane.send();
      lane.client.flush();
    }
    await pause(TICK_MILLIS);
  }
  const deadline = performance.now() + DRAIN_MILLIS;
  while (latencies.length < calls && performance.now() < deadline) await pause(TICK_MILLIS);
  for (const { client } of lanes) client.close();
  while (latencies.length < calls) latencies.push(performance.now() - begun);
  return latencies;
}
