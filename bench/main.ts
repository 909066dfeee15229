/**
 * `deno task bench NAME [flags]` runs one bench in its own process, `deno task bench` those whose
 * results are published.
 */
import { dirname } from "node:path";
import { closest } from "../store/base/flags/flag_table.ts";
import { AGAINST_HELP, compareTrees, ComparisonError, parseComparison } from "./harness/against.ts";
import { type Choice, formatChoices } from "./harness/flags.ts";
import { printTable } from "./harness/result.ts";

interface Bench extends Choice {
  readonly file: string;
  /** True if it has its own `--against`, which runs both trees at the same time. */
  readonly comparesItself?: boolean;
}

/** The subject of each benchmark; each file measures one claim. */
const BENCHES: readonly Bench[] = [
  {
    id: "up",
    file: "cluster/up.ts",
    name: "balsa up: time to ready, rollout of 1,000 pods, idle CPU and memory",
  },
  {
    id: "server",
    file: "cluster/server.ts",
    name: "balsa server: idle CPU and memory, restart with 140,000 pods; a node that joins",
  },
  {
    id: "deployments",
    file: "cluster/deployments.ts",
    name: "start and rollout of Deployments with Services, beside the whole of Kubernetes",
  },
  {
    id: "scaling",
    file: "cluster/scaling.ts",
    name: "CPU time per request, pod and event with 1, 10 and 100 times the objects or watches",
  },
  {
    id: "scale",
    file: "cluster/scale.ts",
    name: "100,000 nodes and a million pods with the defaults: memory, pauses, commands, a restart",
  },
  {
    id: "store",
    file: "store/tiny_values.ts",
    name: "the store beside etcd, with one client that puts tiny values without TLS",
  },
  {
    id: "store_kubernetes",
    file: "store/kubernetes.ts",
    name: "the store beside etcd, with kube-apiserver's requests, values of 2 to 10 kB and TLS",
  },
  {
    id: "store_distant",
    file: "store/distant.ts",
    name: "three members beside etcd's, with a round trip of 30 ms: writes, reads, lease renewals",
  },
  {
    id: "clients",
    file: "apiserver/clients.ts",
    name: "the API server beside kube-apiserver, with client-go's requests and pods that differ",
  },
  {
    id: "writes",
    file: "apiserver/writes.ts",
    name: "CPU time of a pod's life and of other writes, beside a commit and kube-apiserver",
    comparesItself: true,
  },
  {
    id: "kubelets",
    file: "node/kubelets.ts",
    name: "the kubelet beside Kubernetes' own: time until Ready, fsGroup, idle CPU and memory",
  },
  {
    id: "dns",
    file: "node/dns.ts",
    name: "the cluster's DNS: questions a second, and how long one takes",
  },
  {
    id: "ingress",
    file: "node/ingress.ts",
    name: "the ingress proxy beside nginx: requests a second over TLS",
  },
  {
    id: "transfers",
    file: "node/ingress_transfers.ts",
    name: "the ingress proxy beside Traefik: a small page during four large transfers",
  },
  {
    id: "charts",
    file: "scheduler/charts.ts",
    name: "the scheduler beside kube-scheduler: 200 charts on mixed nodes that are 70 % full",
  },
  {
    id: "schedulers",
    file: "scheduler/schedulers.ts",
    name: "balsa benchmark: schedulers side by side, and kube-scheduler also on kube-apiserver",
  },
  {
    id: "decisions",
    file: "scheduler/decisions/main.ts",
    name: "scheduling decisions alone, also in difficult clusters, and a table of a million nodes",
  },
  {
    id: "gangs",
    file: "scheduler/gangs.ts",
    name: "a backlog of mixed gangs: CPU time per ended gang, and the longest wait of each kind",
  },
  {
    id: "micro",
    file: "cluster/micro.ts",
    name: "codecs beside the runtime's JSON, patches, selectors, and the scheduler's kernels",
  },
  {
    id: "services",
    file: "node/services.ts",
    name: "the service proxy: 10,000 services from nothing, and one change",
  },
  {
    id: "ui",
    file: "cluster/web_ui.ts",
    name: "the web UI with 100,000 pods: first rows, filter, sort, scrolling, memory of the tab",
  },
  {
    id: "fork",
    file: "lab/fork.ts",
    name: "forks of 1,000 nodes, node removals beside kube-scheduler, estimates of start times",
  },
  {
    id: "soak",
    file: "cluster/soak.ts",
    name: "three servers and a node for 90 minutes, with failures; fails if they keep growing",
  },
  {
    id: "simulation",
    file: "lab/simulation.ts",
    name: "published GPU scheduling experiments run again, and a million pods",
  },
  {
    id: "queues",
    file: "lab/queues.ts",
    name: "simulations with long queues, and a million jobs with backfilling",
  },
  {
    id: "reproductions",
    file: "lab/reproductions.ts",
    name: "EASY backfilling on KTH-SP2 and four GPU schedulers on Helios, beside published results",
  },
  {
    id: "virtual",
    file: "lab/virtual_time.ts",
    name: "a trace through the real kube-scheduler in virtual time, beside balsa simulate",
  },
];

const USAGE = `Usage: deno task bench [--quick]    all published rows, beside their peers
       deno task bench --write [--only NAME]    and replace bench/results
       deno task bench NAME [flags]

${formatChoices(BENCHES)}

deno task bench NAME --help lists the flags of a bench, and what it measures.

${AGAINST_HELP}`;

/** @returns the exit code */
async function main([name, ...flags]: readonly string[]): Promise<number> {
  if (["--list", "--help", "-h", "list", "help"].includes(name)) {
    console.log(USAGE);
    return 0;
  }
  if (name === undefined || name.startsWith("-")) {
    return await runBench({ file: "publish/main.ts" }, Deno.args);
  }
  const bench = BENCHES.find(({ id }) => id === name);
  if (bench === undefined) {
    const close = closest(name, BENCHES.map(({ id }) => id));
    const hint = close === null ? "--list names every bench" : `did you mean ${close}?`;
    console.error(`bench: no bench is named ${JSON.stringify(name)} (${hint})`);
    return 1;
  }
  if (bench.comparesItself) return await runBench(bench, flags);
  if (flags.includes("--help")) {
    const code = await runBench(bench, ["--help"]);
    console.log(`\n${AGAINST_HELP}`);
    return code;
  }
  try {
    const comparison = parseComparison(flags);
    if (comparison === null) return await runBench(bench, flags);
    const table = await compareTrees(dirname(import.meta.dirname!), bench.file, comparison);
    console.log("\nMedians of all rounds:");
    printTable(table);
    return 0;
  } catch (error) {
    if (!(error instanceof ComparisonError)) throw error;
    console.error(`bench ${name}: ${error.message}`);
    return 1;
  }
}

/** @returns the exit code */
async function runBench(
  { file }: { readonly file: string },
  flags: readonly string[],
): Promise<number> {
  // Otherwise the dependencies of packages would have their newest versions.
  const locked = [`--lock=${import.meta.dirname}/../deno.lock`, "--frozen"];
  const { code } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--quiet", ...locked, `${import.meta.dirname}/${file}`, ...flags],
    stdin: "null",
  }).spawn().status;
  return code;
}

Deno.exit(await main(Deno.args));
