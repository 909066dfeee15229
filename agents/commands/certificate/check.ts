/** `balsa certificate check`: lists the expiry of certificates. */
import { defineCommand } from "../command.ts";
import { ADMIN_FLAGS } from "../../flags/server_flags.ts";

const DAY_MILLIS = 86_400_000;

export const command = defineCommand({
  description:
    "Lists a server's certificates, sorted by expiry. Exit code 1 if one has expired or will expire\n" +
    "within 30 days. Certificates are valid for a year, CAs for ten; a server renews its own\n" +
    "certificates 90 days before they expire.",
  sections: { "Flags": ADMIN_FLAGS },
  async run({ dataDir }) {
    const { findDataDirectory } = await import("../../up/data_directory.ts");
    const { readCertificates } = await import("../../up/machine/certificates.ts");
    const found = await readCertificates(await findDataDirectory(dataDir));
    const width = Math.max(...found.map(({ name }) => name.length));
    const days = ({ expiresMillis }: { readonly expiresMillis: number }) =>
      Math.floor((expiresMillis - Date.now()) / DAY_MILLIS);
    for (const one of found) {
      const expires = new Date(one.expiresMillis).toISOString().slice(0, 10);
      const left = days(one) < 0 ? "expired" : `${days(one)} days left`;
      console.log(`${one.name.padEnd(width)}  ${expires}  ${left}`);
    }
    return found.some((one) => days(one) < 30) ? 1 : 0;
  },
});
