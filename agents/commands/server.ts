/** `balsa server`: one of the servers of a cluster of several machines. */
import { join } from "node:path";
import { rangeProblems } from "../controller_manager/nodes/node_ranges.ts";
import { checkUpgradeStep, scheduledSnapshots, upgradeOrders } from "../operations/background.ts";
import { defineCommand } from "./command.ts";
import {
  runtimeConfigProblems,
  securityOf,
  securityProblems,
  settingsOf,
} from "../flags/api_server_flags.ts";
import { CLOUD_FLAGS, cloudProblems } from "../flags/cloud_flags.ts";
import { namedFilesOf } from "../flags/named_files.ts";
import { unpaired } from "../flags/unpaired.ts";
import { stderrLog } from "../machine/log.ts";
import { setOwnOomScoreAdj } from "../machine/oom_score_adj.ts";
import { sectionOf } from "../flags/section_values.ts";
import { keepRunning } from "./keep_running.ts";
import { SECTIONS } from "./server_sections.ts";

export const command = defineCommand({
  description:
    "Runs the control plane and a member of the store on this machine. One server is a cluster;\n" +
    "three tolerate the loss of one, five the loss of two. Further servers join with the command\n" +
    "that `balsa token create --role server` prints. Pods run on machines with `balsa agent`, which\n" +
    "can be the same machines.",
  sections: SECTIONS,
  check: async (flags) => [
    ...unpaired({
      "--datastore-certfile": flags.datastoreCertfile,
      "--datastore-keyfile": flags.datastoreKeyfile,
    }),
    ...rangeProblems({
      clusterCidrs: flags.clusterCidr,
      serviceCidrs: flags.serviceCidr.split(","),
    })
      .map((one) => `--cluster-cidr: ${one}`),
    ...cloudProblems(flags),
    ...securityProblems(flags),
    ...await runtimeConfigProblems(flags),
  ],
  async run(flags, _operands, givenFlags) {
    await checkUpgradeStep("server", flags.dataDir);
    const { bringUpServer } = await import("../start/server/server.ts");
    const config = {
      ...flags,
      givenFlags,
      kubeconfig: flags.kubeconfig ?? join(flags.dataDir, "kubeconfig"),
      clientPort: flags.etcdPort,
      operations: [
        scheduledSnapshots(flags, namedFilesOf(flags)),
        upgradeOrders("server", flags.dataDir),
      ],
      cloud: sectionOf(CLOUD_FLAGS, flags),
      settings: settingsOf(flags),
      security: securityOf(flags),
      etcdPort: null,
      etcdClientCertAuth: true,
    };
    return await keepRunning(flags.verbosity, (print) => {
      setOwnOomScoreAdj(flags.oomScoreAdj, stderrLog("warn"));
      return bringUpServer(config, print);
    });
  },
});
