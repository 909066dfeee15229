/** `balsa token list`: lists the join tokens. */
import { escapeControls } from "../../../store/base/process_output.ts";
import { defineCommand } from "../command.ts";
import { ADMIN_FLAGS } from "../../flags/server_flags.ts";

export const command = defineCommand({
  description: "Lists the tokens for joining the cluster, without their secret parts.",
  sections: { "Flags": ADMIN_FLAGS },
  async run({ dataDir }) {
    const { administer } = await import("../../up/server/administration.ts");
    const { listTokens } = await import("../../up/server/tokens.ts");
    const tokens = await administer(dataDir, ({ client }) => listTokens(client));
    if (tokens.length === 0) console.log("no tokens; balsa token create creates one");
    else console.log("ID      ROLE    EXPIRES               DESCRIPTION");
    for (const { id, role, expires, description } of tokens) {
      const cells = [id, role.padEnd(6), (expires || "never").padEnd(20), description];
      console.log(escapeControls(cells.join("  ")));
    }
    return 0;
  },
});
