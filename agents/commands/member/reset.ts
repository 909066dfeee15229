/** `balsa member reset`: continues a cluster with the data of one server. */
import { join } from "node:path";
import { defineCommand } from "../command.ts";
import { ADMIN_FLAGS } from "../../flags/server_flags.ts";

export const command = defineCommand({
  description:
    "Makes this machine's server the only one of its cluster, with the data that it has. Use it\n" +
    "after a permanent loss of quorum: stop this server, reset it, start it again, and let other\n" +
    "servers join with empty data directories. Its old log is kept next to the new one.",
  sections: { "Flags": ADMIN_FLAGS },
  async run({ dataDir: given }) {
    const { findDataDirectory } = await import("../../operations/data_directory.ts");
    const { resetMember } = await import("../../operations/reset_member.ts");
    const { forgetCluster } = await import("../../operations/snapshots/identify_cluster.ts");
    const dataDir = await findDataDirectory(given);
    const { keyCount, previous } = await resetMember(join(dataDir, "store"));
    await forgetCluster(dataDir);
    console.log(`reset the cluster to this server, with ${keyCount} keys; start it again`);
    console.log(`its old log is in ${previous}: delete it when the cluster works`);
    return 0;
  },
});
