/**
 * Claim: the memory of a busy cluster levels off once its first Events expire. Measures `balsa up`
 * from outside, during rollouts, creates and deletes; prints a line per minute. Exits with 1 if the
 * memory exceeds a limit of `soak_verdict.ts`.
 */
import { events, pods } from "../../agents/api/resources.ts";
import type { Client } from "../../agents/client/client.ts";
import { seconds } from "../../agents/flags/types.ts";
import { integer } from "../../store/base/flags/flag_types.ts";
import { clientOf, withCluster } from "../../tests/system/cluster.ts";
import { JSON_FLAG, readFlags } from "../harness/flags.ts";
import { cpuSeconds, residentBytes } from "../harness/process_usage.ts";
import { type DataItem, summarize, writeResult } from "../harness/result.ts";
import { Churn, countObjects, sleep } from "./soak_churn.ts";
import { evaluateSoak, type Minute, type Verdict } from "./soak_verdict.ts";
import { hollowNodes } from "../harness/hollow_nodes.ts";

export interface SoakOptions {
  /** Duration of the changes. */
  readonly minutes: number;
  /** Measured after the objects are deleted. */
  readonly restMinutes: number;
  readonly nodes: number;
  readonly pods: number;
  /** Seconds, as the flag of `balsa up`. */
  readonly eventTtl: number;
  /** Length of a minute, shorter in tests. */
  readonly minuteMillis: number;
  /** Prints one line. */
  readonly say: (line: string) => void;
}

const DEPLOYMENTS = 30;
/** 2,400 pods are replaced per minute, so a leak of 1 kB for each shows within ten minutes. */
const ROUND_MILLIS = 5_000;
/** Results have the rows of every such minute. */
const RESULT_MINUTES = 5;
/** The garbage collector runs between them; a row shows their median. */
const SAMPLES_PER_MINUTE = 12;
const EXIT_MILLIS = 5_000;
const PRINTED_CHARACTERS = 4_000;
const COLUMNS = ["minute", "memory MB", "CPU s", "rounds", "pods", "Events"];

/** Runs a busy cluster, then the same cluster without its objects, and measures every minute. */
export async function benchSoak(options: SoakOptions): Promise<[DataItem[], Verdict]> {
  const { minutes, restMinutes, nodes, eventTtl, minuteMillis, say } = options;
  const items: DataItem[] = [];
  const history: Minute[] = [];
  const flags = [...hollowNodes(nodes), "--event-ttl", `${eventTtl}s`];
  await withCluster(flags, async (cluster) => {
    const client = await clientOf(cluster);
    const deployments = Math.min(DEPLOYMENTS, options.pods);
    const churn = new Churn({
      client,
      pods: options.pods,
      deployments,
      roundMillis: ROUND_MILLIS,
    });
    const measure = async (minute: number): Promise<Record<string, number>> => {
      const memory = await sampleMemory(cluster.pid, minuteMillis);
      const [podCount, eventCount] = await countBoth(client);
      const cpu = cpuSeconds(cluster.pid);
      const row = [minute, memory.Perc50, cpu, churn.rounds, podCount, eventCount];
      say(row.map((one, i) => one.toFixed(0).padStart(COLUMNS[i].length)).join("  "));
      return { ...memory, CpuSeconds: cpu, Pods: podCount, Events: eventCount };
    };
    say(COLUMNS.join("  "));
    await churn.start();
    const started = performance.now();
    const running = churn.run().catch(async (error) => {
      // A cluster that exited has printed why.
      const code = await Promise.race([cluster.exited, sleep(EXIT_MILLIS).then(() => "none")]);
      say(`${cluster.printed().slice(-PRINTED_CHARACTERS)}\nexit code of balsa up: ${code}`);
      throw error;
    });
    for (let minute = 1; minute <= minutes; minute++) {
      const data = await measure(minute);
      const seconds = (performance.now() - started) / 1000;
      history.push({ seconds, memoryMb: data.Perc50, replacedPods: churn.replacedPods });
      if (minute % RESULT_MINUTES !== 0 && minute !== minutes) continue;
      const Name = `memory after ${minute} minutes, ${options.pods} pods on ${nodes} hollow nodes`;
      items.push({ data, unit: "MB", labels: { Name } });
    }
    churn.stop();
    await running;
    await churn.remove();
    say("the objects are deleted");
    let data: Record<string, number> = {};
    for (let minute = 1; minute <= restMinutes; minute++) data = await measure(minutes + minute);
    const Name = `memory ${restMinutes} minutes after the pods are deleted`;
    items.push({ data, unit: "MB", labels: { Name } });
    client.close();
  });
  return [items, evaluateSoak(history, items.at(-1)!.data.Perc50, eventTtl)];
}

async function countBoth(client: Client): Promise<readonly [pods: number, events: number]> {
  return [await countObjects(client, pods), await countObjects(client, events)];
}

async function sampleMemory(pid: number, minuteMillis: number): Promise<Record<string, number>> {
  const samples: number[] = [];
  for (let i = 0; i < SAMPLES_PER_MINUTE; i++) {
    await sleep(minuteMillis / SAMPLES_PER_MINUTE);
    samples.push(residentBytes(pid) / 1e6);
  }
  return summarize(samples);
}

if (import.meta.main) {
  const { json, ...options } = readFlags("soak", {
    "minutes": [integer(1), "25", "duration of the changes"],
    "rest-minutes": [integer(1), "5", "minutes that are measured after the objects are deleted"],
    "nodes": [integer(1), "1000", "hollow nodes"],
    "pods": [integer(1), "3000", "pods that run at a time"],
    "event-ttl": [seconds, "1m", "how long the cluster keeps Events"],
    "minute": [seconds, "1m", "length of a minute; a short one shows that the bench works"],
    "json": JSON_FLAG,
  });
  const [items, { kind, reason }] = await benchSoak({
    ...options,
    minuteMillis: options.minute * 1000,
    say: console.log,
  });
  await writeResult(json, items);
  console.log(`${kind}: ${reason}`);
  if (kind === "failed") Deno.exitCode = 1;
}
