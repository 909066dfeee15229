/** `balsa kubelet`: this machine as a node of a cluster whose API server runs elsewhere. */
import { limitProblems } from "../flags/limit_flags.ts";
import { guardConsole } from "../machine/log.ts";
import { defineCommand } from "./command.ts";
import {
  addressProblems,
  KUBELET_FILE_FLAGS,
  KUBELET_FLAGS,
  servingProblems,
} from "../flags/kubelet_flags.ts";
import { shutdownProblems } from "../flags/shutdown_flags.ts";
import { readKubeletConfiguration } from "./kubelet_configuration.ts";
import { keepRunning } from "./keep_running.ts";
import { LOG_FLAGS } from "../flags/log_flags.ts";

export const command = defineCommand({
  description: "Registers this machine as a node and runs the pods that are scheduled to it.",
  sections: { "Flags": { ...KUBELET_FILE_FLAGS, ...KUBELET_FLAGS }, "Logging": LOG_FLAGS },
  configuration: (args) => {
    guardConsole();
    return readKubeletConfiguration(args, (line) => console.error(`balsa kubelet: ${line}`));
  },
  check: (flags) => [
    ...addressProblems(flags),
    ...servingProblems(flags),
    ...shutdownProblems(flags),
    ...limitProblems(flags),
    ...(flags.networkPolicy === "none" && flags.networkPolicyKubeconfig !== null
      ? ["--network-policy-kubeconfig has no effect with --network-policy none; leave out one"]
      : []),
    ...(flags.bootstrapKubeconfig !== null && flags.kubeconfig === null
      ? ["--bootstrap-kubeconfig needs --kubeconfig, the file to write"]
      : []),
  ],
  async run(flags) {
    const { bringUpKubelet } = await import("../start/processes/kubelet_process.ts");
    return await keepRunning(flags.verbosity, (print) => bringUpKubelet(flags, print));
  },
});
