/** The commands for forks of clusters. */
import type { CommandList } from "../command.ts";

export const FORK_COMMANDS: CommandList = {
  fork: {
    summary: "Copy a cluster into a simulation that kubectl can change",
    load: () => import("./create.ts" as string),
  },
  "fork advance": {
    summary: "Let virtual time pass in a fork",
    load: () => import("./advance.ts" as string),
  },
  "fork diff": {
    summary: "Show the pending, moved and restarted pods of a fork",
    load: () => import("./diff.ts" as string),
  },
  "fork list": {
    summary: "List the forks and their kubeconfigs",
    load: () => import("./list_forks.ts" as string),
  },
  "fork ui": {
    summary: "Print a link to the web UI of a fork",
    load: () => import("./ui.ts" as string),
  },
  "fork discard": {
    summary: "End a fork and delete its kubeconfig",
    load: () => import("./discard.ts" as string),
  },
  "advise nodes": {
    summary: "Find nodes that can be removed, the savings, and the steps",
    load: () => import("../advise/nodes.ts" as string),
  },
  "advise start": {
    summary: "Estimate when a pending pod or Job will start",
    load: () => import("../advise/start.ts" as string),
  },
  "advise apply": {
    summary: "Simulate the rollout of manifests in a copy of the cluster",
    load: () => import("../advise/apply.ts" as string),
  },
};
