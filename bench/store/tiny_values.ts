/**
 * Claim: the store serves several times as many requests per second as etcd, both with fsync,
 * for values of 256 bytes without TLS (`kubernetes.ts` has the load of a cluster).
 * The sides alternate in one run, each sample on new data.
 */
import { requireTool } from "../../tests/system/tools.ts";
import { boolean, file, integer, optional } from "../../store/base/flags/flag_types.ts";
import { JSON_FLAG, onlyFlag, readFlags } from "../harness/flags.ts";
import { formatNumber } from "../harness/format_number.ts";
import { type DataItem, QUICK_RUN, reportResult } from "../harness/result.ts";
import { alternate, combineValues } from "../harness/samples.ts";
import { LATENCY_ROWS } from "./tiny_latency.ts";
import type { ThreadUse } from "../harness/store_metrics.ts";
import { type Figure, LOAD_ROWS, type Row, type Scale } from "./tiny_rows.ts";
import { SIZE_ROWS } from "./tiny_size.ts";
import { STREAM_ROWS } from "./tiny_streams.ts";
import { balsaSide, etcdSide, etcdVersion, Servers, type Side } from "../harness/store_servers.ts";

/** Puts per second in the latency row, if this run did not measure the peer's maximum. */
const USUAL_RATE = 15_000;
export const FULL: Scale = {
  isQuick: false,
  seconds: 1.5,
  warmUpSeconds: 1,
  stallSeconds: 10,
  calls: 20_000,
  keys: 1_000_000,
  watchers: 1_000,
  leases: 10_000,
  rate: USUAL_RATE,
};
export const QUICK: Scale = {
  isQuick: true,
  seconds: 1,
  warmUpSeconds: 0.5,
  stallSeconds: 1,
  calls: 500,
  keys: 20_000,
  watchers: 50,
  leases: 200,
  rate: 1_000,
};
/** Samples of a row, unless it takes fewer. */
const FULL_SAMPLES = 3;

const ROWS: readonly Row[] = [...LOAD_ROWS, ...STREAM_ROWS, ...LATENCY_ROWS, ...SIZE_ROWS];

export interface StoreBenchOptions {
  readonly scale: Scale;
  readonly samples: number;
  /** Path of an etcd; without it only Balsa is measured. */
  readonly peer: string | null;
  readonly only: readonly string[];
  readonly say: (line: string) => void;
}

/** Runs the selected rows, all without `only`. @returns one item per row */
export async function benchStore(options: StoreBenchOptions): Promise<DataItem[]> {
  const { only, peer, say } = options;
  let { scale } = options;
  const peerName = peer === null ? null : await etcdVersion(peer);
  const sides = [balsaSide(), ...(peer === null ? [] : [etcdSide(peer)])];
  const items: DataItem[] = [];
  for (const row of ROWS) {
    if (only.length > 0 && !only.includes(row.id)) continue;
    let found: RowSamples;
    try {
      found = await measureRow(row, row.hasNoPeer ? sides.slice(0, 1) : sides, {
        ...options,
        scale,
      });
    } catch (error) {
      // The other rows still count; this one is missing from the result.
      say(`${row.id} failed: ${error instanceof Error ? error.message : String(error)}`);
      Deno.exitCode = 1;
      continue;
    }
    const [ours, theirs] = found.samples;
    for (const [i, figure] of row.figures.entries()) {
      const values = { ours: ours.map((one) => one[i]), theirs: theirs?.map((one) => one[i]) };
      const name = nameOf(figure, { row, scale, samples: ours.length });
      items.push(itemOf({ ...figure, name }, { ...values, peerName, thread: found.thread }));
    }
    const most = items.at(-row.figures.length)?.data.Peer;
    if (row.id === "put" && most !== undefined) scale = { ...scale, rate: Math.round(most / 2) };
    say(`${row.id}: Balsa's thread: ${formatThread(found.thread)}`);
  }
  return items;
}

/** The name marks a partial measurement, because the file doesn't record the command line. */
function nameOf(
  { name }: Figure,
  { row, scale, samples }: { readonly row: Row; readonly scale: Scale; readonly samples: number },
): string {
  const full = typeof name === "string" ? name : name(scale);
  const fewer = samples < Math.min(FULL_SAMPLES, row.maxSamples ?? FULL_SAMPLES);
  const counted = fewer ? `${full}, ${samples} sample${samples === 1 ? "" : "s"}` : full;
  return scale.isQuick ? QUICK_RUN + counted : counted;
}

interface RowSamples {
  /** By side. */
  readonly samples: (readonly number[])[][];
  readonly thread: ThreadUse;
}

/** Samples of both sides, alternately. */
async function measureRow(
  row: Row,
  sides: readonly Side[],
  { scale, samples }: StoreBenchOptions,
): Promise<RowSamples> {
  const threads: ThreadUse[] = [];
  const rounds = Math.min(samples, row.maxSamples ?? samples);
  const found = await alternate(sides, rounds, async (side) => {
    const servers = await Servers.start(side, { members: row.members, flags: row.flags ?? [] });
    try {
      return await row.measure(servers, scale);
    } finally {
      await servers.stop();
      threads.push(...servers.threadUse);
    }
  });
  const most = (of: (use: ThreadUse) => number) => Math.max(...threads.map(of));
  return {
    samples: found,
    thread: {
      longestStall: most((use) => use.longestStall),
      running: most((use) => use.running),
      syncing: most((use) => use.syncing),
    },
  };
}

function itemOf(
  figure: Figure & { readonly name: string },
  { ours, theirs, peerName, thread }: {
    readonly ours: readonly number[];
    readonly theirs: readonly number[] | undefined;
    readonly peerName: string | null;
    readonly thread: ThreadUse;
  },
): DataItem {
  const medians = combineValues(ours, theirs);
  const data = {
    ...medians.data,
    LongestStallMillis: thread.longestStall,
    ThreadRunning: thread.running,
    ThreadSyncing: thread.syncing,
  };
  const labels = { Name: figure.name, Samples: String(ours.length) };
  const peer = theirs && { Peer: peerName! };
  return { ...medians, data, unit: figure.unit, labels: { ...labels, ...peer } };
}

/** A row's bottleneck: the thread if it was always busy, otherwise the disk or the client. */
function formatThread({ longestStall, running, syncing }: ThreadUse): string {
  const percent = (part: number) => `${Math.round(part * 100)} %`;
  return `${percent(running)} running, ${percent(syncing)} waiting for syncs, ` +
    `longest stall ${formatNumber(longestStall)} ms`;
}

if (import.meta.main) {
  const rows = ROWS.map(({ id, figures: [{ name }] }) => ({
    id,
    name: typeof name === "string" ? name : name(FULL),
  }));
  const values = readFlags("store", {
    "peer": [file, "", "etcd program to measure beside the store (default: the tests' etcd 3.5)"],
    "only": onlyFlag(rows),
    "quick": [boolean, "false", "small and short rows, which show that the bench works"],
    "samples": [
      optional(integer(1)),
      "",
      `times that each row is measured (default: ${FULL_SAMPLES}, --quick 1)`,
    ],
    "json": JSON_FLAG,
  }, rows);
  const { only } = values;
  const items = await benchStore({
    scale: values.quick ? QUICK : FULL,
    samples: values.samples ?? (values.quick ? 1 : FULL_SAMPLES),
    peer: values.peer ?? requireTool("etcd-3.5"),
    only,
    say: console.log,
  });
  await reportResult(values.json, items);
}
