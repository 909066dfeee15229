/** `balsa up`: a whole cluster in one process. */
import { join } from "node:path";
import { LIMIT_FLAGS, limitProblems } from "../flags/limit_flags.ts";
import { requireLinux } from "../machine/platform.ts";
import { rangeProblems } from "../controller_manager/nodes/node_ranges.ts";
import { scheduledSnapshots } from "../operations/background.ts";
import { defineCommand } from "./command.ts";
import { CONFIG_FLAGS } from "./configuration.ts";
import {
  API_SERVER_SECTIONS,
  runtimeConfigProblems,
  securityOf,
  securityProblems,
  settingsOf,
} from "../flags/api_server_flags.ts";
import { CLOUD_FLAGS, cloudProblems } from "../flags/cloud_flags.ts";
import { HOLLOW_FLAGS, hollowOf, hollowProblems } from "../flags/hollow_flags.ts";
import { LOCAL_PROGRAM_FLAGS, localProgramProblems } from "../flags/local_program_flags.ts";
import { nodeSettingsOf } from "../flags/node_settings.ts";
import { namedFilesOf } from "../flags/named_files.ts";
import { SCHEDULE_FLAGS } from "../flags/snapshot_flags.ts";
import { BIND_FLAG, CLUSTER_FLAGS } from "../flags/up_flags.ts";
import { sectionOf } from "../flags/section_values.ts";
import { keepRunning } from "./keep_running.ts";
import { LOG_FLAGS } from "../flags/log_flags.ts";

const API_FLAGS = { ...API_SERVER_SECTIONS["API server"], ...BIND_FLAG } as const;

export const command = defineCommand({
  description:
    "Starts a cluster on this machine and keeps it running until Ctrl-C. Its state is kept in\n" +
    "--data-dir, and the next start resumes it. All flags are optional.",
  sections: {
    "Cluster": CLUSTER_FLAGS,
    "Evictions, images and logs": LIMIT_FLAGS,
    "Snapshots": SCHEDULE_FLAGS,
    "Configuration": CONFIG_FLAGS,
    "Cloud": CLOUD_FLAGS,
    "Simulated nodes": HOLLOW_FLAGS,
    "Local programs": LOCAL_PROGRAM_FLAGS,
    ...API_SERVER_SECTIONS,
    "API server": API_FLAGS,
    "Logging": LOG_FLAGS,
  },
  check: async (flags) => [
    ...(flags.etcdPort !== null && flags.datastoreEndpoint.length > 0
      ? [
        "--etcd-port serves the built-in store, which --datastore-endpoint replaces: leave out one of them",
      ]
      : []),
    ...(flags.disableScheduler && (flags.schedulerConfig ?? flags.policy) !== null
      ? ["--disable-scheduler leaves no scheduler for --scheduler-config or --policy"]
      : []),
    ...rangeProblems({
      clusterCidrs: flags.clusterCidr,
      serviceCidrs: flags.serviceCidr.split(","),
    })
      .map((one) => `--cluster-cidr: ${one}`),
    ...cloudProblems(flags),
    ...limitProblems(flags),
    ...hollowProblems(flags),
    ...localProgramProblems(flags.localPrograms),
    ...securityProblems(flags),
    ...await runtimeConfigProblems(flags),
  ],
  async run(flags, _operands, givenFlags) {
    if (flags.cri.kind === "socket") requireLinux("--cri");
    if (flags.localPrograms.length > 0) requireLinux("--local-program");
    const { bringUp } = await import("../start/up.ts");
    const { cloudProvider, cri, dataDir, nodeName, rootDir } = flags;
    const machine = { cloudProvider, cri, dataDir, nodeName, rootDir, ...nodeSettingsOf(flags) };
    const config = {
      ...sectionOf(CLUSTER_FLAGS, flags),
      ...sectionOf(API_FLAGS, flags),
      givenFlags,
      bind: flags.bind ?? "127.0.0.1",
      tokenAuthFile: flags.tokenAuthFile,
      localPrograms: flags.localPrograms,
      kubeconfig: flags.kubeconfig ?? join(dataDir, "kubeconfig"),
      nodes: { ...machine, hollow: hollowOf(flags), isBindGiven: flags.bind !== null },
      group: null,
      operations: [scheduledSnapshots(flags, namedFilesOf(flags))],
      cloud: sectionOf(CLOUD_FLAGS, flags),
      settings: settingsOf(flags),
      security: securityOf(flags),
    };
    return await keepRunning(flags.verbosity, (print) => bringUp(config, print));
  },
});
