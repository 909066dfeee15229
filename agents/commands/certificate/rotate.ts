/** `balsa certificate rotate`: reissues certificates. */
import { defineCommand } from "../command.ts";
import { ADMIN_FLAGS } from "../../flags/server_flags.ts";

export const command = defineCommand({
  description:
    "Reissues every certificate of this server and keeps the CAs, so that kubeconfigs and nodes\n" +
    "remain valid. A running server uses them within a minute, and updates its kubeconfig.",
  sections: { "Flags": ADMIN_FLAGS },
  async run({ dataDir }) {
    const { findDataDirectory } = await import("../../operations/data_directory.ts");
    const { rotateCertificates } = await import("../../operations/install/certificates.ts");
    const count = await rotateCertificates(await findDataDirectory(dataDir));
    console.log(`issued ${count} certificates; a running server uses them within a minute`);
    return 0;
  },
});
