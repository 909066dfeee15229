/** `balsa record FILE`: keeps a cluster's history for experiments. */
import { KUBECONFIG_FLAG } from "../flags/kubeconfig_flag.ts";
import { defineCommand } from "./command.ts";
import { keepRunning } from "./keep_running.ts";

export const command = defineCommand({
  description:
    "Records the nodes and pods of a running cluster, with the times of their creation, deletion\n" +
    "and scheduling, until Ctrl-C. Works with any Kubernetes cluster; reads only nodes and pods.\n" +
    "Example: balsa record monday.cbor, then balsa simulate --recording monday.cbor",
  operands: ["FILE"],
  sections: {
    "Flags": {
      ...KUBECONFIG_FLAG,
    },
  },
  async run({ kubeconfig, context }, [file]) {
    const { startRecording } = await import("../lab/simulation/recording/command.ts");
    return await keepRunning((print) => startRecording({ file, kubeconfig, context }, print));
  },
});
