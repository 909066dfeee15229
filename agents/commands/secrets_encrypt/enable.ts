/** `balsa secrets-encrypt enable`: Secrets are encrypted in the store from now on. */
import { defineCommand } from "../command.ts";
import { ADMIN_FLAGS } from "../../flags/server_flags.ts";

export const command = defineCommand({
  description:
    "Creates a key, distributes it to all servers, and encrypts every Secret with it, while the\n" +
    "cluster runs. If it is interrupted, the next call resumes it. Each server stores the keys in\n" +
    "DATA-DIR/pki/secrets-encryption.yaml; snapshots contain them too.",
  sections: { "Flags": ADMIN_FLAGS },
  async run({ dataDir }) {
    const { rotate } = await import("../../operations/rotation/rotate_encryption.ts");
    await rotate(dataDir, "enable", (line) => console.log(line));
    return 0;
  },
});
