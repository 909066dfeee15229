/** `balsa certificate check`: lists the expiry of certificates. */
import { formatColumns } from "../../../store/base/columns.ts";
import { defineCommand } from "../command.ts";
import { ADMIN_FLAGS } from "../../flags/server_flags.ts";

const DAY_MILLIS = 86_400_000;

export const command = defineCommand({
  description:
    "Lists the certificates of a server or agent, including that of its kubeconfig, sorted by\n" +
    "expiry. Exit code 1 if one has expired or will expire within 30 days. Certificates are valid\n" +
    "for a year, CAs for ten; a server renews its own certificates 90 days before they expire.",
  sections: { "Flags": ADMIN_FLAGS },
  async run({ dataDir }) {
    const { findDataDirectory } = await import("../../operations/data_directory.ts");
    const { readCertificates } = await import("../../operations/install/certificates.ts");
    const found = await readCertificates(await findDataDirectory(dataDir));
    const days = ({ expiresMillis }: { readonly expiresMillis: number }) =>
      Math.floor((expiresMillis - Date.now()) / DAY_MILLIS);
    const rows = found.map((one) => [
      one.name,
      new Date(one.expiresMillis).toISOString().slice(0, 10),
      days(one) < 0 ? "expired" : `${days(one)} days left`,
    ]);
    for (const line of formatColumns(rows)) console.log(line);
    return found.some((one) => days(one) < 30) ? 1 : 0;
  },
});
