/** `balsa member remove`: a server leaves the cluster. */
import { defineCommand } from "../command.ts";
import { ADMIN_FLAGS } from "../../flags/server_flags.ts";

export const command = defineCommand({
  description:
    "Removes a server from the cluster, by its name or ID: from any other server if it is dead,\n" +
    "also from itself if it runs. It must not be started again with its old data; with an empty\n" +
    "data directory it can join again.",
  operands: ["NAME"],
  sections: { "Flags": ADMIN_FLAGS },
  async run({ dataDir }, [name]) {
    const { findDataDirectory } = await import("../../operations/data_directory.ts");
    const { removeMember } = await import("../../operations/administration.ts");
    await removeMember(await findDataDirectory(dataDir), name);
    console.log(
      `removed ${name}; stop it if it still runs, and move its data directory away before it joins again`,
    );
    return 0;
  },
});
