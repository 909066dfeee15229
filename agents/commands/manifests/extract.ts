/** `balsa manifests extract`: writes out the manifests and charts in the store. */
import { defineCommand } from "../command.ts";
import { ADMIN_FLAGS } from "../../flags/server_flags.ts";

export const command = defineCommand({
  description:
    "Writes the cluster's manifests to FOLDER/manifests, and its charts to FOLDER/helm/static.\n" +
    "FOLDER can be a server's data directory. No file is replaced.",
  operands: ["FOLDER"],
  sections: { "Flags": ADMIN_FLAGS },
  async run({ dataDir }, [directory]) {
    const { administer } = await import("../../operations/administration.ts");
    const { extractStoredFiles } = await import("../../operations/stored_files.ts");
    const paths = await administer(dataDir, ({ client }) => extractStoredFiles(client, directory));
    for (const path of paths) console.log(`wrote ${path}`);
    if (paths.length === 0) console.log(`${directory} has all files of the cluster`);
    return 0;
  },
});
