/** `balsa snapshot restore`: creates a data directory from a snapshot. */
import { defineCommand } from "../command.ts";
import { PASSPHRASE_FLAGS, RESTORE_FLAGS } from "../../flags/snapshot_flags.ts";

export const command = defineCommand({
  description:
    "Creates a data directory from a snapshot: a file, or s3://BUCKET/FOLDER/FILE. The directory\n" +
    "must be missing or empty; start the cluster with it afterwards. Kubeconfigs and nodes of the\n" +
    "old cluster remain valid if the new one has the same address.",
  operands: ["FILE"],
  sections: { "Flags": { ...RESTORE_FLAGS, ...PASSPHRASE_FLAGS } },
  async run({ dataDir, passphraseFile, ...s3 }, [given]) {
    const { refuseUsed, restoreCluster } = await import("../../up/snapshots/restore.ts");
    const { askPassphrase } = await import("../../up/snapshots/passphrase.ts");
    const { readArchiveHead } = await import("../../up/snapshots/archive.ts");
    const { openArchive } = await import("../../up/snapshots/place.ts");
    const { done, path } = await openArchive(given, s3);
    const { keyCount, revision } = await (async () => {
      await readArchiveHead(path);
      await refuseUsed(dataDir);
      return await restoreCluster(path, dataDir, await askPassphrase(passphraseFile));
    })().finally(done);
    console.log(`restored ${keyCount} keys into ${dataDir}, at revision ${revision}`);
    console.log(`next: balsa up, or balsa server, with --data-dir ${dataDir}`);
    return 0;
  },
});
