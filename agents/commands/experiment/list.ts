/** The commands for experiments. */
import type { CommandList } from "../command.ts";

export const EXPERIMENT_COMMANDS: CommandList = {
  "experiment run": {
    summary: "Run the policies of an experiment file on its workloads; write tables and figures",
    load: () => import("./run.ts" as string),
  },
  "experiment merge": {
    summary: "Join the parts of an experiment that ran on several machines",
    load: () => import("./merge.ts" as string),
  },
  "experiment job": {
    summary: "Print an Indexed Job that runs an experiment on a Kubernetes cluster",
    load: () => import("./job.ts" as string),
  },
  "experiment pack": {
    summary: "Create a directory with everything needed to reproduce an experiment",
    load: () => import("./pack.ts" as string),
  },
  "experiment verify": {
    summary: "Repeat a packed experiment, and compare its results bit for bit",
    load: () => import("./verify.ts" as string),
  },
  "experiment env": {
    summary: "Let a program choose nodes step by step, over JSON lines",
    load: () => import("./env.ts" as string),
  },
  evaluate: {
    summary: "Score a scheduling policy as JSON, within time and memory limits",
    load: () => import("../evaluate.ts" as string),
  },
};
