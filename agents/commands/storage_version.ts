/** `balsa storage-version`: shows or changes the format in which the cluster stores objects. */
import { STORAGE_VERSION_FLAGS } from "../flags/server_flags.ts";
import { unpaired } from "../flags/unpaired.ts";
import { StartupError } from "../machine/startup_error.ts";
import { defineCommand } from "./command.ts";

export const command = defineCommand({
  description:
    "Shows the cluster's storage version, or changes it to VERSION while all servers run. With 2,\n" +
    "built-in kinds are written as protobuf, which is faster, and releases up to 0.4.0 can't start.\n" +
    "With 1, all objects are rewritten as JSON, which every release reads. Repeat the command after an\n" +
    "interruption.",
  operands: ["[VERSION]"],
  sections: { "Flags": STORAGE_VERSION_FLAGS },
  check: (flags) => [
    ...unpaired({
      "--datastore-certfile": flags.datastoreCertfile,
      "--datastore-keyfile": flags.datastoreKeyfile,
    }),
    ...flags.dataDir !== null && flags.datastoreEndpoint.length > 0
      ? ["--data-dir and --datastore-endpoint both name a cluster; set one of them"]
      : [],
  ],
  async run(flags, [given]) {
    if (given !== undefined && given !== "1" && given !== "2") {
      throw new StartupError(`there is no storage version ${given}`, "choose 1 or 2");
    }
    const { changeVersion, readVersion, withVersionAccess } = await import(
      "../operations/storage_version/change.ts"
    );
    const { describeVersion } = await import("../operations/storage_version/plan_change.ts");
    const { findDataDirectory } = await import("../operations/data_directory.ts");
    const { readDatastoreTls } = await import("../up/datastore/datastore_tls.ts");
    const { canUndo } = await import("../operations/upgrade/local_service.ts");
    const place = flags.datastoreEndpoint.length > 0
      ? { endpoints: flags.datastoreEndpoint, tls: await readDatastoreTls(flags) }
      : await findDataDirectory(flags.dataDir);
    await withVersionAccess(place, async (access) => {
      const found = await readVersion(access);
      if (given === undefined) return console.log(describeVersion(found));
      const wanted = given === "1" ? 1 : 2;
      if (wanted > found.version && typeof place === "string" && await canUndo(place)) {
        throw new StartupError(
          "the last upgrade is not confirmed, and its --undo needs the current storage version",
          "run balsa upgrade --confirm, which also raises the version",
        );
      }
      const change = { wanted, timeoutMillis: flags.timeout * 1000, print: console.log } as const;
      if (await changeVersion(access, change)) return;
      console.log(`the cluster already has storage version ${wanted}`);
    });
    return 0;
  },
});
