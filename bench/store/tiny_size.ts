/**
 * Rows about many keys and many watches: memory, start-up, and the cost of a request with 1, 10 and
 * 100 times as many. Memory is read from the kernel's accounting.
 */
import { CpuMeter, residentBytes } from "../harness/process_usage.ts";
import { RawClient } from "./raw_client.ts";
import {
  callMany,
  keyOf,
  PATHS,
  pause,
  putMessage,
  rangeMessage,
  VALUE_BYTES,
} from "./requests.ts";
import { type Figure, grouped, type Row, type Scale } from "./tiny_rows.ts";
import type { Servers } from "../harness/store_servers.ts";
import { watchMessage } from "./tiny_streams.ts";

const SETTLE_MILLIS = 3_000;
/** Watches for each watcher of the scale. */
const WATCHES = 20;
const WATCHES_UNDER_WAY = 100;
const CREATE_MILLIS = 60_000;
/** A prime: its multiples visit all keys, far from each other. */
const KEY_STRIDE = 7_919;

const keySteps = ({ keys }: Scale) => [keys / 100, keys / 10, keys];
const watchSteps = ({ watchers }: Scale) => [0.1, 1, 10].map((part) => part * watchers * WATCHES);

export const SIZE_ROWS: readonly Row[] = [
  {
    id: "size",
    figures: [
      {
        name: ({ keys }) => `Resident memory, ${grouped(keys)} keys × 256 bytes`,
        unit: "MiB",
      },
      {
        name: ({ keys }) => `Start-up with ${grouped(keys)} keys`,
        unit: "ms",
      },
      {
        name: ({ keys }) => `Memory beside key and value, ${grouped(keys)} keys`,
        unit: "bytes a key",
      },
      ...scalingFigures("Put of a new key", "keys", keySteps),
      ...scalingFigures("Range of one key", "keys", keySteps),
    ],
    members: 1,
    maxSamples: 1,
    measure: largeStore,
  },
  {
    id: "watchers",
    figures: [{
      name: ({ watchers }) => `Memory of a watch, ${grouped(watchers * WATCHES)} on one stream`,
      unit: "bytes a watch",
    }],
    members: 1,
    maxSamples: 1,
    measure: watchMemory,
  },
  {
    id: "watches",
    figures: [
      {
        name: (scale) => `Memory of a watch, ${grouped(watchSteps(scale)[2])} on one stream`,
        unit: "bytes a watch",
      },
      ...scalingFigures("Put with one event", "watches", watchSteps),
    ],
    members: 1,
    maxSamples: 1,
    measure: manyWatches,
  },
];

function scalingFigures(
  request: string,
  counted: string,
  steps: (scale: Scale) => readonly number[],
): Figure[] {
  return [0, 1, 2].map((step) => ({
    name: (scale) => `CPU of all threads: ${request}, ${grouped(steps(scale)[step])} ${counted}`,
    unit: "µs per request",
  }));
}

/** @returns CPU microseconds of all threads per call */
async function cpuPerCall(
  servers: Servers,
  calls: Omit<Parameters<typeof callMany>[0], "port">,
): Promise<number> {
  const meter = new CpuMeter(servers);
  await callMany({ ...calls, port: servers.port });
  return meter.per(calls.count)[1];
}

async function largeStore(servers: Servers, scale: Scale): Promise<number[]> {
  const empty = residentBytes(servers.pid);
  const [puts, ranges]: number[][] = [[], []];
  let stored = 0;
  for (const keys of keySteps(scale)) {
    const messageOf = (call: number) => putMessage(stored + call);
    puts.push(await cpuPerCall(servers, { path: PATHS.put, count: keys - stored, messageOf }));
    const reads = {
      path: PATHS.range,
      count: scale.calls,
      messageOf: (call: number) => rangeMessage(call * KEY_STRIDE % keys, { serializable: false }),
    };
    if (stored === 0) await cpuPerCall(servers, reads);
    ranges.push(await cpuPerCall(servers, reads));
    stored = keys;
  }
  await pause(SETTLE_MILLIS);
  const full = residentBytes(servers.pid);
  await servers.halt();
  const startMillis = await servers.run();
  const overhead = (full - empty) / stored - keyOf(0).length - VALUE_BYTES;
  return [full / 2 ** 20, startMillis, overhead, ...puts, ...ranges];
}

/** One stream that watches the keys from number 0 on. */
async function openWatches(port: number) {
  let responses = 0;
  let sent = 0;
  const client = await RawClient.connect(port, PATHS.watch, () => void responses++);
  const stream = client.open();
  return {
    close: () => client.close(),
    /** Must not be called while events arrive. */
    async growTo(count: number): Promise<void> {
      const deadline = performance.now() + CREATE_MILLIS;
      responses = sent;
      while (responses < count) {
        // A server may accept no more than its window at a time.
        while (sent < count && sent - responses < WATCHES_UNDER_WAY) {
          client.send(stream, watchMessage(keyOf(sent++)));
        }
        client.flush();
        await pause(1);
        if (performance.now() > deadline) throw new Error(`${responses} of ${count} watches exist`);
      }
    },
    /** Resolves when the stream has been quiet for a moment. */
    async drained(): Promise<void> {
      for (let seen = -1; seen !== responses; await pause(100)) seen = responses;
    },
  };
}

async function watchMemory({ pid, port }: Servers, { watchers }: Scale): Promise<number[]> {
  const watches = await openWatches(port);
  // The first ones bring the process to its working size.
  await watches.growTo(watchers);
  await pause(SETTLE_MILLIS);
  const before = residentBytes(pid);
  await watches.growTo(watchers * (1 + WATCHES));
  await pause(SETTLE_MILLIS);
  const bytes = (residentBytes(pid) - before) / (watchers * WATCHES);
  watches.close();
  return [bytes];
}

async function manyWatches(servers: Servers, scale: Scale): Promise<number[]> {
  const watches = await openWatches(servers.port);
  const micros: number[] = [];
  let [count, bytes] = [0, 0];
  for (const step of watchSteps(scale)) {
    const before = residentBytes(servers.pid);
    await watches.growTo(step);
    bytes = (residentBytes(servers.pid) - before) / (step - count);
    const messageOf = (call: number) => putMessage(call * KEY_STRIDE % step);
    const puts = { path: PATHS.put, count: scale.calls, messageOf };
    if (count === 0) await cpuPerCall(servers, puts);
    micros.push(await cpuPerCall(servers, puts));
    await watches.drained();
    count = step;
  }
  watches.close();
  return [bytes, ...micros];
}
