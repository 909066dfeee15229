/** The commands that Balsa starts in units or namespaces of their own. */
import { StartupError } from "../machine/startup_error.ts";
import { defineCommand } from "./command.ts";
import { keepRunning } from "./keep_running.ts";

export const upgradeStep = defineCommand({
  description: "Performs the step of balsa upgrade that a service has accepted.",
  operands: ["DATA-DIR"],
  sections: {},
  async run(_, [dataDir]) {
    const { readUpgradeState } = await import("../operations/upgrade/local_service.ts");
    const { runStep } = await import("../operations/upgrade/run_step.ts");
    const { outcome, step } = await readUpgradeState({ dataDir });
    if (outcome?.phase !== "working" || step?.challenge !== outcome.challenge) {
      throw new StartupError(`the service of ${dataDir} has no step to perform`);
    }
    await runStep(step, (line) => console.log(line));
    return 0;
  },
});

export const dnsStandby = defineCommand({
  description: "Runs the DNS server of a node while its agent is stopped.",
  operands: ["DATA-DIR", "ADDRESS", "DOMAIN"],
  sections: {},
  async run(_, [dataDir, address, clusterDomain]) {
    const { bringUpStandby } = await import("../up/addons/dns_standby.ts");
    return await keepRunning((print) => bringUpStandby({ dataDir, address, clusterDomain }, print));
  },
});

export const connectPaths = defineCommand({
  description: "Tries the network paths in its input, and prints their errors, both as JSON.",
  sections: {},
  async run() {
    const { connectAll } = await import("../up/addons/paths/connect.ts");
    console.log(JSON.stringify(await connectAll(await new Response(Deno.stdin.readable).json())));
    return 0;
  },
});
