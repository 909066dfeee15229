/**
 * Time for an API server to read the registry from a store in another process, as it does at its
 * start: with RangeStream and in pages, alternating.
 *
 *     deno run -A bench/apiserver/range_stream.ts
 */
import { readRegistry } from "../../agents/apiserver/cache/read_registry.ts";
import { encodeKey } from "../../agents/apiserver/registry.ts";
import { connect, startAlone, withDirectory } from "../../tests/system/store/member_process.ts";
import { cpuSeconds } from "../harness/process_usage.ts";
import { printTable, summarize } from "../harness/result.ts";

const OBJECTS = 50_000;
const VALUE = new Uint8Array(2048).fill(0x61);
const BATCH = 100;
const ROUNDS = 7;

async function measure(directory: string): Promise<string[][]> {
  const member = await startAlone("balsa", directory);
  const store = await connect(member.url);
  try {
    for (let first = 0; first < OBJECTS; first += BATCH) {
      await Promise.all(Array.from({ length: BATCH }, (_, at) => {
        const key = encodeKey(`/registry/pods/default/pod-${first + at}`);
        return store.put({ kind: "put", key, value: VALUE });
      }));
    }
    const ways = { stream: store, pages: { range: store.range.bind(store) } };
    const now = () => ({
      elapsed: performance.now(),
      "CPU of the API server": 1000 * cpuSeconds(Deno.pid),
      "CPU of the store": 1000 * cpuSeconds(member.pid),
    });
    const samples: { way: string; metric: string; millis: number }[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      for (const [way, source] of Object.entries(ways)) {
        const before: Record<string, number> = now();
        const { kvs, isStreamed } = await readRegistry(source);
        if (kvs.length !== OBJECTS || isStreamed !== (way === "stream")) {
          throw new Error(`${way}: read ${kvs.length} objects, streamed: ${isStreamed}`);
        }
        for (const [metric, after] of Object.entries(now())) {
          samples.push({ way, metric, millis: after - before[metric] });
        }
      }
    }
    const median = (metric: string, way: string) =>
      summarize(
        samples.filter((one) => one.metric === metric && one.way === way).map((one) => one.millis),
      ).Perc50.toFixed(0);
    return [
      ["median, ms", "stream", "pages"],
      ...Object.keys(now()).map((name) => [name, median(name, "stream"), median(name, "pages")]),
    ];
  } finally {
    await store.close();
    await member.stop();
  }
}

if (import.meta.main) printTable(await withDirectory(measure));
