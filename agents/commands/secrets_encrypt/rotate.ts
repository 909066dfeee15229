/** `balsa secrets-encrypt rotate`: a new key for Secrets. */
import { defineCommand } from "../command.ts";
import { ADMIN_FLAGS } from "../../flags/server_flags.ts";

export const command = defineCommand({
  description:
    "Creates a new key, distributes it to all servers, and encrypts every Secret again with it,\n" +
    "while the cluster runs. After an interruption it completes that rotation and creates no other\n" +
    "key. The previous key is kept for decryption until the next rotation.",
  sections: { "Flags": ADMIN_FLAGS },
  async run({ dataDir }) {
    const { rotate } = await import("../../operations/rotation/rotate_encryption.ts");
    await rotate(dataDir, "rotate", (line) => console.log(line));
    return 0;
  },
});
