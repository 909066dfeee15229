/** Directories of manifests: each file is applied once the previous one has settled. */
import { compareObjects } from "./objects.ts";
import type { Case } from "./play.ts";
import { run } from "../system/cluster.ts";
import { requireTool } from "../system/tools.ts";

const DIRECTORY = new URL("manifests/", import.meta.url);

function namesIn(directory: URL): string[] {
  return [...Deno.readDirSync(directory)].map(({ name }) => name).sort();
}

export function manifestCases(): Case[] {
  return namesIn(DIRECTORY).map((name) => ({
    name,
    run: async (session) => {
      const directory = new URL(`${name}/`, DIRECTORY);
      const { kubeconfig } = session.peer;
      for (const file of namesIn(directory)) {
        const path = new URL(file, directory).pathname;
        const args = ["--kubeconfig", kubeconfig, "-n", session.namespace, "apply", "-f", path];
        const env = { HOME: `${kubeconfig}.home` };
        const { code, stderr } = await run(requireTool("kubectl-1.36"), args, { env });
        if (code !== 0) session.note(`apply ${file}`, stderr);
        await compareObjects(session, file);
      }
    },
  }));
}
