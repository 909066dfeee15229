/** `balsa explain pod NAME`: why a pod is, or would be, on its node. */
import { file, integer, optional } from "../../store/base/flags/flag_types.ts";
import { KUBECONFIG_FLAG } from "../flags/kubeconfig_flag.ts";
import { outputFlag } from "../flags/types.ts";
import { defineCommand } from "./command.ts";
import { NAMESPACE_FLAG } from "./source_flags.ts";

/** The workloads that stand for one of their pods, by the names that kubectl accepts. */
const WORKLOADS = {
  Deployment: /^deploy(ments?)?$/,
  StatefulSet: /^(sts|statefulsets?)$/,
  DaemonSet: /^(ds|daemonsets?)$/,
  Job: /^jobs?$/,
};

const POD = /^po(ds?)?$/;

/** Accepts `KIND NAME`, `KIND/NAME`, and a pod's name alone, as `kubectl logs` does. */
function kindAndName(operands: readonly string[]): readonly string[] {
  if (operands.length > 1) return operands;
  const [only] = operands;
  if (/^\w+\/[^/]+$/.test(only)) return only.split("/");
  return [POD, ...Object.values(WORKLOADS)].some((kind) => kind.test(only))
    ? [only]
    : ["pod", only];
}

export const command = defineCommand({
  description:
    "Explains a scheduling decision: the nodes that were filtered out, with reasons, and the scores\n" +
    "of the others. Works for running and pending pods. Example: balsa explain pod web-0\n" +
    "deployment/NAME, statefulset/NAME, daemonset/NAME or job/NAME selects one of its pods,\n" +
    "preferably a pending one.",
  operands: ["[KIND]", "NAME"],
  sections: {
    "Flags": {
      ...KUBECONFIG_FLAG,
      ...NAMESPACE_FLAG,
      "at": [
        optional(integer(1)),
        "",
        "explain the cluster as it was at this resourceVersion (default: at the pod's binding, or now)",
      ],
      "scheduler-config": [
        file,
        "",
        "scheduler configuration, if the scheduler has one (KubeSchedulerConfiguration file)",
      ],
      "policy": [file, "", "include the filter and score of this policy, if the scheduler runs it"],
      ...outputFlag("json"),
    },
  },
  async run(flags, operands) {
    const [kind, name] = kindAndName(operands);
    if (name === undefined) {
      console.error("balsa explain: NAME is missing");
      return 1;
    }
    const [workload] = Object.entries(WORKLOADS).find(([, names]) => names.test(kind)) ?? [];
    if (workload === undefined && !POD.test(kind)) {
      console.error(
        `balsa explain: "${kind}" can't be explained, only pods: balsa explain pod NAME`,
      );
      return 1;
    }
    const { runExplain } = await import("../lab/explain/command.ts");
    const { readNamed } = await import("../machine/named_file.ts");
    const { schedulerConfig } = flags;
    const text = schedulerConfig === null
      ? undefined
      : await readNamed("--scheduler-config", schedulerConfig);
    const target = {
      kubeconfig: flags.kubeconfig ?? undefined,
      context: flags.context ?? undefined,
      namespace: flags.namespace ?? undefined,
      kind: workload,
      at: flags.at?.toString(),
      policy: flags.policy ?? undefined,
      output: flags.output,
    };
    const result = await runExplain(name, target, text);
    if (result.kind === "problem") {
      console.error(`balsa explain: ${result.message}`);
      return 1;
    }
    console.log(result.text.trimEnd());
    return 0;
  },
});
