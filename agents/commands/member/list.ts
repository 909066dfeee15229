/** `balsa member list`: the servers of a cluster. */
import { formatColumns } from "../../../store/base/columns.ts";
import { defineCommand } from "../command.ts";
import { ADMIN_FLAGS } from "../../flags/server_flags.ts";

export const command = defineCommand({
  description: "Lists the servers of the cluster, as the store knows them.",
  sections: { "Flags": ADMIN_FLAGS },
  async run({ dataDir }) {
    const { findDataDirectory } = await import("../../operations/data_directory.ts");
    const { listMembers } = await import("../../operations/administration.ts");
    const members = await listMembers(await findDataDirectory(dataDir));
    const rows = members.map(({ id, name, peerUrls, isLearner }) => {
      const state = name === "" ? "not started" : isLearner ? "joining" : "member";
      return [name, id.toString(16), state, peerUrls.join(",")];
    });
    console.log(formatColumns([["NAME", "ID", "STATE", "ADDRESS"], ...rows]).join("\n"));
    return 0;
  },
});
