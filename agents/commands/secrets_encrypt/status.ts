/** `balsa secrets-encrypt status`: which key encrypts Secrets in the store. */
import { defineCommand } from "../command.ts";
import { ADMIN_FLAGS } from "../../flags/server_flags.ts";

export const command = defineCommand({
  description:
    "Shows the keys that encrypt the store's Secrets, and whether a rotation is incomplete. Exit\n" +
    "code 1 if it is.",
  sections: { "Flags": ADMIN_FLAGS },
  async run({ dataDir }) {
    const { readEncryption } = await import("../../operations/rotation/rotate_encryption.ts");
    const { nextStep } = await import("../../operations/rotation/plan_encryption.ts");
    const { counts, ownFile, ring, stale } = await readEncryption(dataDir);
    const [current] = ring.keys;
    if (ownFile !== null) console.log(`keys: those of ${ownFile} (--encryption-provider-config)`);
    else if (current === undefined) console.log("Secrets are not encrypted");
    else {
      const names = ring.keys.map(({ name }) => name).join(", ");
      console.log(`keys: ${names}; the first one encrypts`);
    }
    for (const [cipher, count] of [...counts].sort()) {
      console.log(`${count} Secrets encrypted with ${cipher}`);
    }
    const isUnfinished = ownFile === null && nextStep(ring, stale.length).kind !== "done";
    if (isUnfinished) {
      console.log("rotation incomplete: run balsa secrets-encrypt rotate to resume it");
    }
    return isUnfinished ? 1 : 0;
  },
});
