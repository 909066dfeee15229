/** `balsa snapshot extract`: decrypts a snapshot into files for other tools. */
import { defineCommand } from "../command.ts";
import { PASSPHRASE_FLAGS } from "../../flags/snapshot_flags.ts";

export const command = defineCommand({
  description:
    "Decrypts a snapshot to a new directory: etcd-snapshot.db for etcdutl, and the cluster's keys\n" +
    "and configuration. The files are not encrypted: remove the directory after use.",
  operands: ["FILE", "FOLDER"],
  sections: { "Flags": PASSPHRASE_FLAGS },
  async run({ passphraseFile }, [archive, directory]) {
    const { etcdRestoreFlags, extractSnapshot } = await import(
      "../../operations/snapshots/restore.ts"
    );
    const { askPassphrase } = await import("../../operations/snapshots/passphrase.ts");
    const { readArchiveHead } = await import("../../operations/snapshots/archive.ts");
    const { revision } = await readArchiveHead(archive);
    await extractSnapshot(archive, directory, () => askPassphrase(passphraseFile));
    console.log(
      `extracted to ${directory}; next: etcdutl snapshot status ${directory}/etcd-snapshot.db`,
    );
    console.log(
      `to restore an etcd whose clients saw later writes, add ${etcdRestoreFlags(revision)}`,
    );
    console.log(
      "these flags are for all members of one restore: extract again for another restore, " +
        "or if the old etcd still runs",
    );
    return 0;
  },
});
