/** The rows of the store benchmark: requests that h2load repeats. */
import {
  fill,
  listMessage,
  PATHS,
  putMessage,
  rangeMessage,
  runLoad,
  updateMessage,
  warmUp,
} from "./requests.ts";
import { CpuMeter } from "../harness/process_usage.ts";
import { cpuFigures } from "./cpu.ts";
import { readLogCounts } from "../harness/store_metrics.ts";
import type { Servers } from "../harness/store_servers.ts";

/** One number of a row. */
export interface Figure {
  readonly name: string | ((scale: Scale) => string);
  readonly unit: string;
}

export interface Row {
  /** For `--only`. */
  readonly id: string;
  readonly figures: readonly Figure[];
  readonly members: number;
  /** Additional flags of the servers. */
  readonly flags?: readonly string[];
  /** Long rows are not repeated more often than this. */
  readonly maxSamples?: number;
  /** True if etcd has no such figure. */
  readonly hasNoPeer?: boolean;
  /** One number for each figure, of servers that were just started. */
  readonly measure: (servers: Servers, scale: Scale) => Promise<readonly number[]>;
}

/** How long and how much. */
export interface Scale {
  /** Too short for a valid result; the names of such a run are marked. */
  readonly isQuick: boolean;
  readonly seconds: number;
  readonly warmUpSeconds: number;
  readonly stallSeconds: number;
  /** Requests measured at each size of the rows about scaling. */
  readonly calls: number;
  /** Keys of the rows about a large store. */
  readonly keys: number;
  readonly watchers: number;
  readonly leases: number;
  /** Puts per second in the latency row: half of the peer's maximum. */
  readonly rate: number;
}

const LIST_KEYS = 10_000;

/** @returns 1,000,000 for a million */
export function grouped(count: number): string {
  return count.toLocaleString("en-US");
}

function loadRow(
  row: Pick<Row, "id" | "maxSamples"> & {
    readonly name: string;
    readonly path: string;
    readonly message: Uint8Array;
    readonly members?: number;
    readonly connections?: number;
    readonly streams?: number;
    /** Keys that exist before. */
    readonly keys?: number;
    readonly unit?: string;
    /** True if its requests are records of the log. */
    readonly isLogged?: boolean;
  },
): Row {
  const { id, name, path, message } = row;
  const figures: Figure[] = [
    { name, unit: row.unit ?? "requests/s" },
    ...cpuFigures(name, "request"),
  ];
  if (row.isLogged) figures.push({ name: `Records a sync: ${name}`, unit: "" });
  return {
    id,
    figures,
    members: row.members ?? 1,
    maxSamples: row.maxSamples,
    async measure(servers, { seconds, warmUpSeconds }) {
      const { port } = servers;
      const { connections = 8, streams = 32 } = row;
      const load = { port, path, message, connections, streams };
      await fill(port, row.keys ?? 1);
      await warmUp({ ...load, seconds: warmUpSeconds });
      const before = await readLogCounts(port);
      const meter = new CpuMeter(servers);
      const { perSecond, done } = await runLoad({ ...load, seconds });
      const values = [perSecond, ...meter.per(done)];
      if (!row.isLogged) return values;
      const after = await readLogCounts(port);
      return [...values, (after.commands - before.commands) / (after.syncs - before.syncs)];
    },
  };
}

export const LOAD_ROWS: readonly Row[] = [
  loadRow({
    id: "put",
    isLogged: true,
    name: "Put, 1 member, 8 connections × 32 streams",
    path: PATHS.put,
    message: putMessage(0),
  }),
  loadRow({
    id: "put1",
    isLogged: true,
    name: "Put, 1 member, 1 connection × 1 stream",
    path: PATHS.put,
    message: putMessage(0),
    connections: 1,
    streams: 1,
  }),
  loadRow({
    id: "put-many",
    isLogged: true,
    name: "Put, 1 member, 200 connections × 1 stream",
    path: PATHS.put,
    message: putMessage(0),
    connections: 200,
    streams: 1,
  }),
  loadRow({
    id: "put3",
    isLogged: true,
    name: "Put, 3 members on one machine, 8 connections × 32 streams",
    path: PATHS.put,
    message: putMessage(0),
    members: 3,
  }),
  loadRow({
    id: "range",
    name: "Range of one key, linearizable, 8 × 32",
    path: PATHS.range,
    message: rangeMessage(0, { serializable: false }),
  }),
  loadRow({
    id: "stale",
    name: "Range of one key, serializable, 8 × 32",
    maxSamples: 1,
    path: PATHS.range,
    message: rangeMessage(0, { serializable: true }),
  }),
  loadRow({
    id: "list",
    name: "Range of 10,000 keys of 256 bytes, 2 × 1",
    path: PATHS.range,
    message: listMessage(0, LIST_KEYS),
    connections: 2,
    streams: 1,
    keys: LIST_KEYS,
    unit: "lists/s",
  }),
  loadRow({
    id: "txn",
    name: "Txn compare and put, as Kubernetes updates, 8 × 32",
    path: PATHS.txn,
    message: updateMessage(0),
  }),
];
