/** `balsa experiment run`. */
import { path } from "../../../store/base/flags/flag_types.ts";
import { CORES_FLAG, DATA_FLAG, PART_FLAG } from "../../flags/experiment_flags.ts";
import { defineCommand } from "../command.ts";

export const command = defineCommand({
  description:
    "Runs every policy and seed of an experiment file on each of its workloads, and writes a report,\n" +
    "tables in LaTeX and CSV, and figures in SVG. The same command resumes after an interruption.\n" +
    "EXPERIMENT is a file (agents/docs/research/experiments.md), or beware-of-fragmentation for\n" +
    "the 1,020 runs of that paper.\n" +
    "Example: balsa experiment run beware-of-fragmentation --data kubernetes-scheduler-simulator",
  operands: ["EXPERIMENT"],
  rejectsRepeats: true,
  sections: {
    "Experiment": {
      ...DATA_FLAG,
      ...PART_FLAG,
      ...CORES_FLAG,
      "out": [
        path,
        "results",
        "directory for the results; - = print the runs for experiment merge",
      ],
    },
  },
  async run({ data, cores, ...flags }, [name]) {
    const { readExperiment } = await import("../../lab/experiment/experiment_file.ts");
    const { runCommand } = await import("../../lab/experiment/commands.ts");
    const options = { ...flags, cores: cores ?? navigator.hardwareConcurrency };
    return await runCommand(await readExperiment(name, data), options);
  },
});
