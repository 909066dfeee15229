/** `balsa agent`: a node that joins by a token. */
import { limitProblems } from "../flags/limit_flags.ts";
import { checkUpgradeStep, upgradeOrders } from "../operations/background.ts";
import { defineCommand } from "./command.ts";
import { CONFIG_FLAGS } from "./configuration.ts";
import { addressProblems, servingProblems } from "../flags/kubelet_flags.ts";
import { nodeSettingsOf } from "../flags/node_settings.ts";
import { AGENT_SECTIONS } from "../flags/server_flags.ts";
import { shutdownProblems } from "../flags/shutdown_flags.ts";
import { keepRunning } from "./keep_running.ts";

export const command = defineCommand({
  description:
    "Runs this machine as a node of a cluster, with the pods that are scheduled to it. The first\n" +
    "start needs --server and a token, later starts neither; with a different one the machine joins\n" +
    "again.",
  sections: { ...AGENT_SECTIONS, "Configuration": CONFIG_FLAGS },
  check: (
    flags,
  ) => [
    ...addressProblems(flags),
    ...servingProblems(flags),
    ...shutdownProblems(flags),
    ...limitProblems(flags),
  ],
  async run(flags) {
    await checkUpgradeStep("agent", flags.dataDir);
    const { bringUpAgent } = await import("../start/server/agent.ts");
    const operations = [upgradeOrders("agent", flags.dataDir)];
    const config = { ...flags, node: nodeSettingsOf(flags), operations };
    return await keepRunning(flags.verbosity, (print) => bringUpAgent(config, print));
  },
});
