/** `balsa cleanup`: removes the leftovers of a stopped node from its machine. */
import { defineCommand } from "./command.ts";
import { installedFlags } from "./installed_flags.ts";
import { CLEANUP_FLAGS } from "../flags/server_flags.ts";

export const command = defineCommand({
  description:
    "Removes what balsa up or balsa agent leave on this machine when they stop: containers, mounts,\n" +
    "cgroups, logs, the pod network, and the rules for Services and NetworkPolicies. The cluster's\n" +
    "data is kept, so the next start creates the pods again. Exit code 1 if something could not be\n" +
    "removed.",
  sections: { "Flags": CLEANUP_FLAGS },
  configuration: (args) => installedFlags(args, "agent"),
  async run({ dataDir }) {
    const { cleanUp } = await import("../operations/install/clean_up.ts");
    const problems = await cleanUp(dataDir, (line) => console.log(line));
    for (const problem of problems) console.error(`balsa cleanup: ${problem}`);
    return problems.length === 0 ? 0 : 1;
  },
});
