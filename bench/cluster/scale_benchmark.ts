/** The parts of the bench `scale` that run `balsa benchmark` with Balsa's scheduler. */
import { join } from "node:path";
import { temporaryDirectory } from "../../agents/package/files.ts";
import { runCommand } from "../scheduler/schedulers.ts";
import type { Report } from "./scale.ts";

/** The pods of one step of a workload. */
interface Pods {
  readonly count: number;
  /** The label `color`, which their constraints select. */
  readonly color: string;
  readonly cpu: string;
  readonly spec?: object;
}

interface Workload {
  readonly name: string;
  readonly nodes: number;
  readonly initial: Pods;
  readonly measured: Pods;
}

const ZONE = "topology.kubernetes.io/zone";
const SAME_COLOR = { topologyKey: ZONE, labelSelector: { matchLabels: { color: "blue" } } };
const AFFINITY = { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [SAME_COLOR] } };
const SPREADING = [{ ...SAME_COLOR, maxSkew: 5, whenUnsatisfiable: "DoNotSchedule" }];

const WORKLOADS: readonly Workload[] = [
  smallPods("basic", {}),
  smallPods("affinity", { affinity: AFFINITY }),
  smallPods("spreading", { topologySpreadConstraints: SPREADING }),
  {
    name: "preemption",
    nodes: 500,
    initial: {
      count: 2000,
      color: "green",
      cpu: "900m",
      spec: { terminationGracePeriodSeconds: 0 },
    },
    measured: { count: 500, color: "red", cpu: "3", spec: { priority: 10 } },
  },
];

function smallPods(name: string, spec: object): Workload {
  const pods = { color: "blue", cpu: "100m", spec };
  return {
    name,
    nodes: 2000,
    initial: { ...pods, count: 500 },
    measured: { ...pods, count: 3000 },
  };
}

export async function measureControlPlane(report: Report): Promise<void> {
  const micros = await metricOf("control_plane_cpu_micros", [
    "--workload=OnePerNode/5000Nodes_4000Pods",
  ]);
  report("CPU time per pod of the benchmark's control plane, OnePerNode", micros, "µs");
}

/** Each pod of a StatefulSet or an Indexed Job has a label of its own, which nothing selects. */
export async function measureLabels(report: Report): Promise<void> {
  for (const workload of WORKLOADS) {
    const plain = await schedulerMicros(workload, {});
    const labelled = await schedulerMicros(workload, { own: "pod-{{.Index}}" });
    const name = `scheduler's CPU time with a label per pod over that without, ${workload.name}`;
    report(name, labelled / plain, "times");
  }
}

async function schedulerMicros(workload: Workload, labels: object): Promise<number> {
  using directory = temporaryDirectory();
  const save = (file: string, content: object): string => {
    const path = join(directory.path, file);
    Deno.writeTextFileSync(path, JSON.stringify(content));
    return path;
  };
  const create = (step: "initial" | "measured") => ({
    opcode: "createPods",
    count: workload[step].count,
    namespace: "pods",
    podTemplatePath: save(`${step}.json`, podOf(workload[step], labels)),
    collectMetrics: step === "measured",
  });
  const labelNodePrepareStrategy = { labelKey: ZONE, labelValues: ["a", "b", "c"] };
  const workloadTemplate = [
    { opcode: "createNodes", count: workload.nodes, labelNodePrepareStrategy },
    create("initial"),
    create("measured"),
  ];
  const cases = [{ name: "Labels", workloadTemplate, workloads: [{ name: "run" }] }];
  const flags = [`--config=${save("config.json", cases)}`, "--workload=Labels/run"];
  return await metricOf("scheduler_cpu_micros", flags);
}

function podOf({ color, cpu, spec }: Pods, labels: object): object {
  const resources = { requests: { cpu, memory: "500Mi" } };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { generateName: `${color}-`, labels: { color, ...labels } },
    spec: { containers: [{ name: "main", image: "pause", resources }], ...spec },
  };
}

/** Errors: rejects with the command's output if the run fails. */
async function metricOf(name: string, flags: readonly string[]): Promise<number> {
  let output = "";
  const [{ metrics }] = await runCommand(["balsa"], flags, (text) => output = text);
  const value = metrics?.[name];
  if (typeof value !== "number") throw new Error(`the run has no ${name}:\n${output}`);
  return value;
}
