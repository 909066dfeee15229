/** `balsa snapshot list`. */
import { formatColumns } from "../../../store/base/columns.ts";
import { defineCommand } from "../command.ts";
import { LIST_FLAGS } from "../../flags/snapshot_flags.ts";

export const command = defineCommand({
  description:
    "Lists the cluster's snapshots, oldest first. It needs no passphrase. On a machine without a\n" +
    "cluster, or with a damaged one, it lists all snapshots in --snapshot-dir.",
  sections: { "Flags": LIST_FLAGS },
  async run({ all, dataDir: given, snapshotDir, ...s3 }) {
    const { findDataDirectory } = await import("../../operations/data_directory.ts");
    const { openPlace } = await import("../../operations/snapshots/place.ts");
    const { knownCluster } = await import("../../operations/snapshots/identify_cluster.ts");
    const dataDir = await findDataDirectory(given).catch((error) => {
      if (snapshotDir === null) throw error;
      if (given !== null) {
        console.error(`${given} contains no cluster's data: listing all snapshots`);
      }
      return null;
    });
    const place = await openPlace(dataDir ?? "", snapshotDir, s3);
    // If the cluster can't be read, its snapshots are needed most: list all.
    const cluster = all || dataDir === null ? null : await knownCluster(dataDir).catch(() => null);
    const every = await place.list();
    // Snapshots of earlier releases have no cluster ID.
    const found = every.filter((one) => cluster === null || [null, cluster].includes(one.cluster));
    const others = every.length - found.length;
    const more = others === 0 ? "" : `${others} of other clusters; --all lists them`;
    if (found.length === 0) {
      console.log(`no snapshots in ${place.name}${more && ` but ${more}`}`);
      return 0;
    }
    const rows = [["FILE", "TAKEN", "BYTES", "REVISION"]];
    for (const { bytes, file } of found) {
      const head = await place.readHead(file);
      const taken = head?.takenAt?.replace(/\.\d+/, "") ?? "damaged";
      rows.push([file, taken, String(bytes), String(head?.revision ?? "")]);
    }
    console.log(formatColumns(rows, (column) => column === 2).join("\n"));
    if (more !== "") console.log(`\nand ${more}`);
    return 0;
  },
});
