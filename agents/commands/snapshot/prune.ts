/** `balsa snapshot prune`: removes old snapshots. */
import { defineCommand } from "../command.ts";
import { PRUNE_FLAGS } from "../../flags/snapshot_flags.ts";

export const command = defineCommand({
  description:
    "Removes all scheduled snapshots of this cluster except the newest ones. Snapshots with another\n" +
    "--name are kept.",
  sections: { "Flags": PRUNE_FLAGS },
  async run({ dataDir: given, keep, label, snapshotDir, ...s3 }) {
    const { findDataDirectory } = await import("../../operations/data_directory.ts");
    const { openPlace } = await import("../../operations/snapshots/place.ts");
    const { pruneSnapshots } = await import("../../operations/snapshots/save.ts");
    const { knownCluster } = await import("../../operations/snapshots/identify_cluster.ts");
    const dataDir = await findDataDirectory(given);
    const place = await openPlace(dataDir, snapshotDir, s3);
    const cluster = await knownCluster(dataDir);
    const removed = await pruneSnapshots(place, { label, keep, cluster });
    for (const file of removed) console.log(`removed ${file} from ${place.name}`);
    if (removed.length === 0) console.log(`nothing to remove in ${place.name}`);
    return 0;
  },
});
