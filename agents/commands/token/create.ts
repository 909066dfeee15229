/** `balsa token create`: creates a join token. */
import { defineCommand } from "../command.ts";
import { TOKEN_FLAGS } from "../../flags/server_flags.ts";

export const command = defineCommand({
  description:
    "Prints the command with which another machine joins the cluster. Run it on a server. The token\n" +
    "contains a hash of the cluster's CA, with which the machine verifies it.",
  sections: { "Flags": TOKEN_FLAGS },
  async run({ dataDir, description, role, ttl }) {
    const { administer, issueToken } = await import("../../operations/administration.ts");
    const request = { description, role, ttlSeconds: ttl };
    console.log(await administer(dataDir, (server) => issueToken(server, request)));
    const { isInstalled } = await import("../../operations/install/install.ts");
    if (await isInstalled("server", "/")) {
      console.error("to install services on the new machine, run balsa setup with these flags");
    }
    return 0;
  },
});
