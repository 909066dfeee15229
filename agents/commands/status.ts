/** `balsa status`: a cluster at a glance, until Ctrl-C or once. */
import { defineCommand } from "./command.ts";
import { STATUS_FLAGS } from "../flags/status_flags.ts";

const REFRESH_MILLIS = 2_000;

export const command = defineCommand({
  description:
    "Shows servers, nodes, pods, certificates, the last snapshot, and problems with their\n" +
    "solutions, until Ctrl-C. Run it on a machine with a server. With --once, or if the output is\n" +
    "not a terminal, it prints the state once, with exit code 1 if there are problems.",
  sections: { "Flags": STATUS_FLAGS },
  async run({ dataDir: given, once, output, snapshotDir, ...s3 }) {
    const { findDataDirectory } = await import("../operations/data_directory.ts");
    const { openPlace } = await import("../operations/snapshots/place.ts");
    const { observeStatus } = await import("../operations/status/observe.ts");
    const { formatStatus, formatStatusJson } = await import("../operations/status/plan_status.ts");
    const dataDir = await findDataDirectory(given);
    const place = () => openPlace(dataDir, snapshotDir, s3);
    const isLive = !once && output === "text" && Deno.stdout.isTerminal();
    let isWell = true;
    await observeStatus(dataDir, place, async (status) => {
      isWell = status.problems.length === 0;
      const text = output === "json" ? formatStatusJson(status) : formatStatus(status).join("\n");
      if (isLive) console.clear();
      console.log(text);
      if (isLive) await new Promise((resolve) => setTimeout(resolve, REFRESH_MILLIS));
      return isLive;
    });
    return isWell ? 0 : 1;
  },
});
