/** Rows about latency: at half of each side's maximum load, and during a backup and a compaction. */
import { join } from "node:path";
import { ProtoReader, ProtoWriter } from "../../store/base/protobuf.ts";
import type { GrpcChannel } from "../../store/base/grpc/client.ts";
import { requireTool } from "../../tests/system/tools.ts";
import { summarize } from "../harness/result.ts";
import { readLongestStall, resetStall } from "../harness/store_metrics.ts";
import { openLoop } from "./open_loop.ts";
import {
  call,
  connect,
  fill,
  PATHS,
  pause,
  putMessage,
  rangeMessage,
  runLoad,
  updateMessage,
  warmUp,
} from "./requests.ts";
import { grouped, type Row, type Scale } from "./tiny_rows.ts";
import type { Servers } from "../harness/store_servers.ts";

const OVERLOADED_TRIES = 200;
/** Keys that exist during the backup. */
const LATENCY_KEYS = 100_000;
const FULL_LOAD = { connections: 8, streams: 32 } as const;

export const LATENCY_ROWS: readonly Row[] = [
  halfLoadRow("Put", PATHS.put, putMessage(0)),
  halfLoadRow("Range", PATHS.range, rangeMessage(0, { serializable: false })),
  halfLoadRow("Txn", PATHS.txn, updateMessage(0)),
  {
    id: "p99",
    figures: [{
      name: ({ rate }) =>
        `p99 of Put at ${grouped(rate)}/s, half of etcd's most, during a backup and a compaction`,
      unit: "ms",
    }],
    members: 1,
    flags: ["--snapshot-count", "5000"],
    maxSamples: 1,
    measure: latencyWhileCopied,
  },
  {
    id: "stall",
    figures: [{ name: "Longest stall of the store's thread during Puts, 8 × 32", unit: "ms" }],
    members: 1,
    maxSamples: 1,
    hasNoPeer: true,
    measure: longestStall,
  },
];

function halfLoadRow(method: string, path: string, message: Uint8Array): Row {
  return {
    id: `half-${method.toLowerCase()}`,
    figures: [
      { name: `${method}, half of each side's maximum load`, unit: "requests/s" },
      ...["p50", "p99", "Maximum"].map((which) => ({
        name: `${which} latency of ${method} at that load`,
        unit: "ms",
      })),
    ],
    members: 1,
    maxSamples: 1,
    async measure({ port }, { seconds, warmUpSeconds }) {
      await fill(port, 1);
      const load = { ...FULL_LOAD, port, path, message };
      await warmUp({ ...load, seconds: warmUpSeconds });
      const perSecond = (await runLoad({ ...load, seconds })).perSecond / 2;
      const loop = { ...load, perSecond, messageOf: () => message };
      // The first run compiles the client's code.
      await openLoop({ ...loop, millis: warmUpSeconds * 500 });
      const { Perc50, Perc99, Max } = summarize(
        await openLoop({ ...loop, millis: seconds * 1500 }),
      );
      return [perSecond, Perc50, Perc99, Max];
    },
  };
}

/** Runs long enough for new segments of the log, a snapshot and major garbage collections. */
async function longestStall({ port }: Servers, scale: Scale): Promise<number[]> {
  const load = { ...FULL_LOAD, port, path: PATHS.put, message: putMessage(0) };
  await warmUp({ ...load, seconds: scale.warmUpSeconds });
  await resetStall(port);
  await runLoad({ ...load, seconds: scale.stallSeconds });
  return [await readLongestStall(port)];
}

/** Puts at the same fixed rate for both sides. */
async function latencyWhileCopied(servers: Servers, scale: Scale): Promise<number[]> {
  const keys = Math.min(scale.keys, LATENCY_KEYS);
  await fill(servers.port, keys);
  await resetStall(servers.port);
  const messages = Array.from({ length: keys }, (_, i) => putMessage(i));
  const admin = await connect(servers.port);
  const millis = Math.max(3, scale.seconds) * 1000;
  const under: Promise<void>[] = [];
  const disturbances = [
    { at: millis * 0.2, run: () => backup(servers.port) },
    { at: millis * 0.6, run: () => compact(admin) },
  ];
  const latencies = await openLoop({
    port: servers.port,
    path: PATHS.put,
    connections: 8,
    perSecond: scale.rate,
    millis,
    messageOf: (call) => messages[call % keys],
    onTick(elapsed) {
      if (elapsed < (disturbances[0]?.at ?? Infinity)) return;
      under.push(disturbances.shift()!.run());
    },
  });
  await Promise.all(under);
  admin.close();
  return [summarize(latencies).Perc99];
}

/** Takes a backup into memory, so that no second writer waits for the same disk. */
async function backup(port: number): Promise<void> {
  const directory = await Deno.makeTempDir({ dir: "/dev/shm", prefix: "balsa-bench-" });
  try {
    const { success, stderr } = await new Deno.Command(requireTool("etcdctl-3.5"), {
      args: [`--endpoints=127.0.0.1:${port}`, "snapshot", "save", join(directory, "backup.db")],
      env: { ETCDCTL_API: "3" },
    }).output();
    if (!success) throw new Error(`etcdctl: ${new TextDecoder().decode(stderr)}`);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

async function compact(channel: GrpcChannel): Promise<void> {
  const response = await insist(() => call(channel, PATHS.put, putMessage(0)));
  const writer = new ProtoWriter(16);
  writer.int64Field(1, revisionOf(response));
  await insist(() => call(channel, PATHS.compact, writer.finish()));
}

/** An overloaded server rejects requests at first. */
async function insist(ask: () => Promise<Uint8Array>): Promise<Uint8Array> {
  for (let tries = 0; tries < OVERLOADED_TRIES; tries++) {
    try {
      return await ask();
    } catch {
      await pause(20);
    }
  }
  return await ask();
}

/** @returns the revision in a response's header */
function revisionOf(response: Uint8Array): number {
  const reader = new ProtoReader(response);
  while (reader.next()) {
    if (reader.field !== 1) {
      reader.skip();
      continue;
    }
    const header = reader.message();
    while (header.next()) {
      if (header.field === 3) return header.int64();
      header.skip();
    }
  }
  throw new Error("a response without a revision");
}
