/**
 * Claim: a cluster with failures and ever new names reaches a plateau. Measures each process after
 * each round of `soak_life.ts`. Exits with 1 if one exceeds a limit of `soak_verdict.ts`.
 */
import { seconds } from "../../agents/flags/types.ts";
import { file, integer } from "../../store/base/flags/flag_types.ts";
import { ownDirectories } from "../../tests/runner/own_directories.ts";
import { ownNetwork } from "../../tests/runner/own_network.ts";
import { ServerGroup } from "../../tests/system/servers/group.ts";
import { JSON_FLAG, readFlags } from "../harness/flags.ts";
import { type DataItem, printTable, writeResult } from "../harness/result.ts";
import { Churn, sleep } from "./soak_churn.ts";
import { SoakCluster } from "./soak_cluster.ts";
import { timeFixedWork } from "./soak_fixed_work.ts";
import { Life } from "./soak_life.ts";
import { formatPlot } from "./soak_plot.ts";
import { CYCLE_ROUNDS, evaluateSoak, MIN_ROUNDS, type Round, type Usage } from "./soak_verdict.ts";

const SIGNALS = ["SIGINT", "SIGTERM"] as const;
const DEPLOYMENTS = 3;
const PRINTED_CHARACTERS = 2_000;

const options = readFlags("soak", {
  "minutes": [integer(1), "90", "rounds of changes; each takes a minute"],
  "rest-minutes": [integer(0), "5", "minutes that are measured after the changes"],
  "jobs": [integer(1), "570", "Jobs per round"],
  "failures": [integer(1), "570", "failed connections per round"],
  "nodes": [integer(1), "10", "hollow nodes"],
  "pods": [integer(1), "30", "pods of the Deployments that are rolled and scaled"],
  "event-ttl": [seconds, "1m", "how long the cluster keeps Events"],
  "minute": [seconds, "1m", "length of a minute; a short one shows that the bench works"],
  "plot": [file, "", "write a plot to this SVG file"],
  "json": JSON_FLAG,
});

const rounds: Round[] = [];
let failedSteps = 0;

/** A step that fails on an overloaded machine does not end a run of hours. */
function report(error: unknown): void {
  failedSteps++;
  console.log(`a step of round ${rounds.length + 1} failed: ${error}`);
}

async function soak(signal: AbortSignal): Promise<void> {
  const retention = [`--event-ttl=${options.eventTtl}s`, "--history-retention=10m"];
  await using cluster = new SoakCluster(
    await ServerGroup.create("--bind-address", "127.0.0.1", ...retention),
  );
  await cluster.start(options.nodes);
  const life = new Life(cluster);
  const churn = new Churn({
    client: cluster.clients[0],
    pods: options.pods,
    deployments: DEPLOYMENTS,
  });
  await life.begin();
  await churn.start();
  const startMillis = performance.now();
  for (let at = 0; at < options.minutes + options.restMinutes && !signal.aborted; at++) {
    // It runs beside the round's load, because the host's speed also varies within a minute.
    const fixedWork = timeFixedWork().catch(report);
    if (at < options.minutes) {
      await cluster.setOutage(Math.floor(3 * at / CYCLE_ROUNDS) % 3 === 1).catch(report);
      // Pods of Jobs would wait for the garbage collector if the tenant's node left under them.
      await life.hostTenant(`tenant-${at}`).catch(report);
      await Promise.all([
        life.runJobs(`job-${at}`, options.jobs).catch(report),
        life.failConnections(options.failures).catch(report),
        churn.changeAll().catch(report),
      ]);
    } else if (at === options.minutes) await churn.remove().catch(report);
    const fixedWorkCpu = await fixedWork ?? null;
    await sleep(startMillis + (at + 1) * options.minute * 1000 - performance.now());
    const minutes = (performance.now() - startMillis) / 60_000;
    const { failedConnections, jobs } = life;
    await record({ minutes, jobs, failedConnections, fixedWorkCpu, usage: await measure(cluster) });
  }
}

async function measure(cluster: SoakCluster): Promise<Round["usage"]> {
  const usage: Record<string, Usage> = {};
  for (const [name, process] of cluster.processes) {
    try {
      usage[name] = await cluster.measure(process);
    } catch (error) {
      report(`${name}: ${error}\n${process.printed().slice(-PRINTED_CHARACTERS)}`);
    }
  }
  return usage;
}

/** Prints a round, and writes the files, so that an interrupted run has them too. */
async function record(round: Round): Promise<void> {
  rounds.push(round);
  const { failedConnections, fixedWorkCpu, jobs, minutes, usage } = round;
  console.log(
    `minute ${minutes.toFixed(1)}: ${jobs} Jobs, ${failedConnections} failed connections, ` +
      `${fixedWorkCpu?.toFixed(2) ?? "unknown"} s of CPU time for the fixed work`,
  );
  printTable(
    Object.entries(usage).map(([name, values]) => [
      `  ${name}`,
      ...Object.entries(values).map(([measure, value]) => `${measure} ${Number(value.toFixed(2))}`),
    ]),
  );
  const items = rounds.flatMap(({ fixedWorkCpu, usage, ...counts }, at) =>
    Object.entries(usage).map(([name, values]): DataItem => ({
      data: { ...counts, ...values, ...(fixedWorkCpu !== null && { fixedWorkCpu }) },
      unit: "MB",
      labels: { Name: `${name}, round ${at + 1}` },
    }))
  );
  await writeResult(options.json, items);
  if (options.plot !== null) await Deno.writeTextFile(options.plot, formatPlot(rounds));
}

/** Runs this bench again, with its own network, `/var/lib` and `/var/log`, and exits. */
async function isolate(): Promise<never> {
  const prefixes = [await ownDirectories(), await ownNetwork()];
  if (prefixes.some(({ length }) => length === 0)) {
    console.error("bench soak: can't create namespaces for its node; run it as root");
    Deno.exit(1);
  }
  const self = [Deno.execPath(), "run", "-A", "--quiet", import.meta.filename!, ...Deno.args];
  const [program, ...args] = [...prefixes.flat(), ...self];
  const child = new Deno.Command(program, { args, env: { SOAK_ISOLATED: "1" } }).spawn();
  for (const name of SIGNALS) Deno.addSignalListener(name, () => child.kill(name));
  Deno.exit((await child.status).code);
}

if (!Deno.env.has("SOAK_ISOLATED")) await isolate();
const stopping = new AbortController();
for (const name of SIGNALS) {
  Deno.addSignalListener(name, () => {
    console.log("stopping after this round");
    stopping.abort();
  });
}
await soak(stopping.signal);
const growths = evaluateSoak(rounds.slice(0, options.minutes));
console.log(`${failedSteps} steps failed`);
console.log(
  growths.length > 0 ? "growth in the second half:" : `no verdict below ${MIN_ROUNDS} rounds`,
);
for (const { amount, isExceeded, measure, process, unit } of growths) {
  console.log(
    `  ${process} ${measure}: ${amount.toFixed(1)} ${unit}${isExceeded ? ", too much" : ""}`,
  );
}
Deno.exit(failedSteps > 0 || growths.some(({ isExceeded }) => isExceeded) ? 1 : 0);
