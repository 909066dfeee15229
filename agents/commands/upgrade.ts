/** `balsa upgrade`: upgrades all machines of a cluster. */
import { UPGRADE_FLAGS } from "../flags/setup_flags.ts";
import { SAVE_FLAGS } from "../flags/snapshot_flags.ts";
import { guardConsole } from "../machine/log.ts";
import { StartupError } from "../machine/startup_error.ts";
import { defineCommand } from "./command.ts";

const { "name": _, ...SNAPSHOT_FLAGS } = SAVE_FLAGS;

export const command = defineCommand({
  description:
    "Upgrades the cluster to a release archive; name one for each architecture. Each machine verifies\n" +
    "it. After a snapshot, the servers and then the nodes restart one by one. If one is not healthy,\n" +
    "all return to the previous release. Run it as root on a server, and repeat it to continue after\n" +
    "an interruption. Without arguments it shows the release of each server and node.",
  operands: ["[ARCHIVE...]"],
  sections: { "Flags": UPGRADE_FLAGS, "Data and snapshot": SNAPSHOT_FLAGS },
  async run(flags, archives) {
    if ([archives.length > 0, flags.undo, flags.confirm].filter(Boolean).length > 1) {
      throw new StartupError("ARCHIVE, --undo and --confirm are separate steps", "choose one");
    }
    const { findDataDirectory } = await import("../operations/data_directory.ts");
    const { runUpgrade } = await import("../operations/upgrade/upgrade.ts");
    const { saveSnapshot } = await import("../operations/snapshots/save.ts");
    const { givenPassphrase } = await import("../operations/snapshots/passphrase.ts");
    const { openPlace } = await import("../operations/snapshots/place.ts");
    const dataDir = await findDataDirectory(flags.dataDir);
    const save = async () => {
      const place = await openPlace(dataDir, flags.snapshotDir, flags);
      const warn = (message: string) => console.error(`warning: ${message}`);
      const passphrase = await givenPassphrase(flags.passphraseFile);
      return (await saveSnapshot({ dataDir, place, label: "upgrade", passphrase, warn })).path;
    };
    // The upgrade continues if the terminal is closed.
    guardConsole();
    Deno.addSignalListener("SIGHUP", () => {});
    Deno.addSignalListener("SIGINT", () => {
      console.error(
        "\nbalsa upgrade: interrupted; a step in progress ends by itself. Repeat the command, or " +
          "run balsa upgrade --undo",
      );
      Deno.exit(1);
    });
    await runUpgrade(
      { ...flags, dataDir, archives, saveSnapshot: save },
      (line) => console.log(line),
    );
    return 0;
  },
});
