/** `balsa setup`: makes this machine a cluster, or joins it to one. */
import { JOIN_FLAGS } from "../flags/server_flags.ts";
import { SETUP_FLAGS } from "../flags/setup_flags.ts";
import { defineCommand } from "./command.ts";

export const command = defineCommand({
  description:
    "Makes this machine a cluster: checks it, installs and starts the systemd services of a server\n" +
    "and a node, and waits until a pod has run. With --server and a token it joins a cluster instead,\n" +
    "as a node, or also as a server if the token has that role. Other flags of the services belong in\n" +
    "/etc/balsa/server.yaml and agent.yaml. Repeat it to restart them with this release.",
  sections: { "Flags": SETUP_FLAGS, "Joining": JOIN_FLAGS },
  check: ({ server, token, tokenFile }) => [
    ...(server === null) === ((token ?? tokenFile) === null)
      ? []
      : ["joining needs --server and a token; balsa token create on a server prints both"],
  ],
  async run(flags) {
    const { setUp } = await import("../operations/install/setup/set_up.ts");
    const { readServiceFlags } = await import("./service_flags.ts");
    await setUp(flags, readServiceFlags, (line) => console.log(line));
    return 0;
  },
});
