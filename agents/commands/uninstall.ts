/** `balsa uninstall`: removes the files of `balsa install`. */
import { defineCommand } from "./command.ts";
import { INSTALL_FLAGS } from "../flags/server_flags.ts";
import { readRole } from "./install.ts";

export const command = defineCommand({
  description:
    "Removes only the files that balsa install created. Files that were changed since then and the\n" +
    "cluster's data are kept. ROLE is server or agent.",
  operands: ["ROLE"],
  sections: { "Flags": INSTALL_FLAGS },
  async run({ root }, [text]) {
    const { uninstall } = await import("../up/machine/install.ts");
    const { removed, kept } = await uninstall(readRole(text), root);
    for (const path of removed) console.log(`removed ${path}`);
    for (const path of kept) console.log(`kept ${path}: it was changed after the installation`);
    return 0;
  },
});
