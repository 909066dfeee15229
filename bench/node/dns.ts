/**
 * Claim: one server serves tens of thousands of queries per second for a cluster of thousands of
 * services. dnsperf creates the load in its own process.
 */
import { services } from "../../agents/api/resources.ts";
import type { KubeObject } from "../../agents/api/meta.ts";
import { integer } from "../../store/base/flags/flag_types.ts";
import { freePort } from "../../tests/free_port.ts";
import { clientOf, run, startBalsa, withCluster } from "../../tests/system/cluster.ts";
import { requireTool } from "../../tests/system/tools.ts";
import { JSON_FLAG, readFlags } from "../harness/flags.ts";
import { cpuSeconds } from "../harness/process_usage.ts";
import { type DataItem, reportResult, summarize } from "../harness/result.ts";

export interface DnsBenchOptions {
  readonly services: number;
  readonly seconds: number;
}

/** Far below the server's capacity, so that latencies don't include queueing. */
const PACED_PER_SECOND = 2_000;
const BATCH = 100;

export async function benchDns({ services: count, seconds }: DnsBenchOptions): Promise<DataItem[]> {
  const items: DataItem[] = [];
  const questions = await Deno.makeTempFile({ prefix: "balsa-dns-" });
  try {
    await withCluster(["--cri", "none", "--hollow-nodes", "0"], async (cluster) => {
      const client = await clientOf(cluster);
      for (let at = 0; at < count; at += BATCH) {
        const names = Array.from({ length: Math.min(BATCH, count - at) }, (_, i) => `s${at + i}`);
        await Promise.all(names.map((name) => client.create(services, serviceOf(name))));
      }
      client.close();
      const lines = Array.from(
        { length: count },
        (_, i) => `s${i}.default.svc.cluster.local ${i % 2 === 0 ? "A" : "AAAA"}\n`,
      );
      await Deno.writeTextFile(questions, lines.join(""));
      const port = String(freePort());
      const flags = ["--bind-address", "127.0.0.1", "--port", port, "--health-port", "0"];
      const dns = await startBalsa(["dns", "--kubeconfig", cluster.kubeconfig, ...flags]);
      const load = async (...more: string[]) => {
        const args = [
          "-s",
          "127.0.0.1",
          "-p",
          port,
          "-d",
          questions,
          "-l",
          String(seconds),
          ...more,
        ];
        return (await run(requireTool("dnsperf"), args)).stdout;
      };
      const Name = `${count} services`;
      const startedSeconds = cpuSeconds(dns.pid);
      const fast = await load("-c", "8", "-T", "1", "-q", "200");
      const rate = Number(/Queries per second:\s+([\d.]+)/.exec(fast)?.[1]);
      items.push({
        data: summarize([rate]),
        unit: "questions/s",
        labels: { Name: `${Name}, A and AAAA in turns over UDP` },
      });
      const asked = Number(/Queries completed:\s+(\d+)/.exec(fast)?.[1]);
      const micros = (cpuSeconds(dns.pid) - startedSeconds) * 1e6 / asked;
      items.push({
        data: { Average: micros },
        unit: "µs",
        labels: { Name: `${Name}, processor time of a question` },
      });
      const paced = await load("-v", "-Q", String(PACED_PER_SECOND));
      const millis = Array.from(
        paced.matchAll(/^> NOERROR \S+ \S+ ([\d.]+)$/gm),
        ([, time]) => Number(time) * 1000,
      );
      const { Perc99 } = summarize(millis);
      items.push({
        data: { Average: Perc99 },
        unit: "ms",
        labels: { Name: `${Name}, p99 at ${PACED_PER_SECOND} questions/s` },
      });
      await dns.stop();
    });
  } finally {
    await Deno.remove(questions);
  }
  return items;
}

function serviceOf(name: string): KubeObject {
  return {
    metadata: { name, namespace: "default" },
    spec: { ports: [{ port: 80 }] },
  } as KubeObject;
}

if (import.meta.main) {
  const { json, ...options } = readFlags("dns", {
    "services": [integer(1, 50_000), "5000", "services that the cluster has"],
    "seconds": [integer(1), "5", "how long each row is measured"],
    "json": JSON_FLAG,
  });
  const items = await benchDns(options);
  await reportResult(json, items);
}
