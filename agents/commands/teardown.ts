/** `balsa teardown`: removes Balsa from this machine. */
import { TEARDOWN_FLAGS } from "../flags/setup_flags.ts";
import { defineCommand } from "./command.ts";

export const command = defineCommand({
  description:
    "Stops and removes the services of balsa setup or balsa install, with the node's containers,\n" +
    "mounts, cgroups, network and rules. One of several servers first leaves its cluster. It prints\n" +
    "what it keeps; with the data of the last server, balsa setup resumes the cluster.",
  sections: { "Flags": TEARDOWN_FLAGS },
  async run({ deleteData }) {
    const { tearDown } = await import("../operations/install/setup/tear_down.ts");
    const { readServiceFlags } = await import("./service_flags.ts");
    await tearDown(deleteData, readServiceFlags, (line) => console.log(line));
    return 0;
  },
});
