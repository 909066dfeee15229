/**
 * Claim: with threads, the busiest thread of a server needs less CPU time per request, which is the
 * limit of its throughput on a machine with enough cores. Runs rows of the API server's and the
 * store's benches alternately with BALSA_CORES=1 and a higher number, on any machine.
 */
import { integer } from "../store/base/flags/flag_types.ts";
import { CORES_VARIABLE } from "../store/base/threads/cores.ts";
import { benchApiserver, FULL as API_SCALE } from "./apiserver.ts";
import { API_ROWS } from "./apiserver/rows.ts";
import { jsonFlag, onlyFlag, readFlags } from "./flags.ts";
import { type DataItem, printTable, summarize, writeResult } from "./result.ts";
import { benchStore, FULL as STORE_SCALE } from "./store.ts";
import { LOAD_ROWS } from "./store_rows.ts";

interface Sample {
  readonly perSecond: number;
  readonly threadMicros: number;
  readonly cpuMicros: number;
}

interface Row {
  readonly id: string;
  readonly name: string;
  readonly measure: () => Promise<Sample>;
}

const ONCE = { samples: 1, say: () => {} };

function apiRow(id: string): Row {
  return {
    id,
    name: API_ROWS.find((row) => row.id === id)!.name,
    async measure() {
      const scale = { ...API_SCALE, seconds: id.startsWith("get") ? 3 : 8, skipsLatency: true };
      const [{ data }] = await benchApiserver({ ...ONCE, scale, only: [id], peerKubeconfig: null });
      return { perSecond: data.Perc50, threadMicros: data.ThreadMicros, cpuMicros: data.CpuMicros };
    },
  };
}

function storeRow(id: string): Row {
  return {
    id,
    name: `store: ${LOAD_ROWS.find((row) => row.id === id)!.figures[0].name}`,
    async measure() {
      const items = await benchStore({ ...ONCE, scale: STORE_SCALE, only: [id], peer: null });
      if (items.length === 0) throw new Error(`the store's row ${id} failed`);
      const [perSecond, threadMicros, cpuMicros] = items.map(({ data }) => data.Perc50);
      return { perSecond, threadMicros, cpuMicros };
    },
  };
}

const ROWS: readonly Row[] = [
  ...["create-pods", "create-custom", "change-status", "bind", "get", "get-many"].map(apiRow),
  ...["put", "put-many"].map(storeRow),
];

async function measure(row: Row, cores: number, samples: number): Promise<DataItem> {
  const [one, many]: Sample[][] = [[], []];
  for (let i = 0; i < samples; i++) {
    for (const [found, count] of [[one, 1], [many, cores]] as const) {
      Deno.env.set(CORES_VARIABLE, String(count));
      found.push(await row.measure());
    }
  }
  const medians = (found: readonly Sample[], prefix: string) => {
    const median = (name: keyof Sample) => summarize(found.map((sample) => sample[name])).Perc50;
    return {
      [`${prefix}ThreadMicros`]: median("threadMicros"),
      [`${prefix}CpuMicros`]: median("cpuMicros"),
      [`${prefix}Rate`]: median("perSecond"),
    };
  };
  return {
    data: { ...medians(one, "OneCore"), ...medians(many, "") },
    unit: "µs",
    labels: { Name: row.name, Cores: String(cores) },
  };
}

if (import.meta.main) {
  const values = readFlags("threads", {
    "only": onlyFlag(ROWS),
    "cores": [integer(4), "8", `value of ${CORES_VARIABLE} that is compared with 1`],
    "samples": [integer(1), "3", "times that each row is measured; the median counts"],
    "json": jsonFlag("threads"),
  }, ROWS);
  const items: DataItem[] = [];
  for (const row of ROWS.filter(({ id }) => values.only.length === 0 || values.only.includes(id))) {
    console.log(row.name);
    items.push(await measure(row, values.cores, values.samples));
  }
  const columns = ["ThreadMicros", "CpuMicros", "Rate"].flatMap((name) => [`OneCore${name}`, name]);
  const heads = ["busiest thread, µs", "all threads, µs", "requests/s"];
  printTable([
    ["what", ...heads.flatMap((head) => [head, "with threads"])],
    ...items.map((
      { data, labels },
    ) => [labels.Name, ...columns.map((one) => data[one].toFixed(1))]),
  ]);
  console.log(`written to ${await writeResult("threads", items, values.json ?? undefined)}`);
}
