/** `balsa uninstall`: removes the files of `balsa install`. */
import { defineCommand } from "./command.ts";
import { INSTALL_FLAGS } from "../flags/server_flags.ts";
import { readRole } from "./install.ts";

const REMAINS = {
  server: "kept the cluster's data in --data-dir, by default /var/lib/balsa",
  agent:
    "kept the node's certificate and volumes in --data-dir, by default /var/lib/balsa-agent\n" +
    "next: balsa cleanup removes its containers and traffic service, which still run, and their network",
} as const;

export const command = defineCommand({
  description:
    "Removes only the files that balsa install created. Files that were changed since then and the\n" +
    "cluster's data are kept. ROLE is server or agent.",
  operands: ["ROLE"],
  sections: { "Flags": INSTALL_FLAGS },
  async run({ root }, [text]) {
    const { uninstall } = await import("../operations/install/install.ts");
    const role = readRole(text);
    const { removed, kept } = await uninstall(role, root);
    for (const path of removed) console.log(`removed ${path}`);
    for (const path of kept) console.log(`kept ${path}: it was changed after the installation`);
    console.log(REMAINS[role]);
    return 0;
  },
});
