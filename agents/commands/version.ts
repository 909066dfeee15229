/** `balsa version`. */
import { BALSA_VERSION, KUBERNETES_VERSION } from "../machine/version.ts";
import { defineCommand } from "./command.ts";

export const command = defineCommand({
  description: "Prints the versions of Balsa, of the Kubernetes API that it serves, and of Deno.",
  sections: {},
  run: () => {
    console.log(`balsa ${BALSA_VERSION} (Kubernetes ${KUBERNETES_VERSION})`);
    console.log(`Deno ${Deno.version.deno}`);
    return Promise.resolve(0);
  },
});
