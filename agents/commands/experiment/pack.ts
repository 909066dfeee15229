/** `balsa experiment pack`. */
import { boolean, file, path } from "../../../store/base/flags/flag_types.ts";
import { CORES_FLAG, DATA_FLAG } from "../../flags/experiment_flags.ts";
import { defineCommand } from "../command.ts";

export const command = defineCommand({
  description:
    "Runs an experiment, and creates one directory for its reviewers: inputs, policies, this version\n" +
    "of Balsa, results, digests and instructions. balsa experiment verify checks it.\n" +
    "Example: balsa experiment pack experiment.yaml --out artifact",
  operands: ["EXPERIMENT"],
  rejectsRepeats: true,
  sections: {
    "Pack": {
      ...DATA_FLAG,
      ...CORES_FLAG,
      "out": [path, "artifact", "directory to create"],
      "results": [file, "", "use the results in this directory instead of running the experiment"],
      "inputs-only": [boolean, "false", "pack no results, e.g. for the image of experiment job"],
    },
  },
  check: ({ results, inputsOnly }) =>
    results !== null && inputsOnly ? ["--results can't be combined with --inputs-only"] : [],
  async run({ data, cores, ...flags }, [name]) {
    const { readExperiment } = await import("../../lab/experiment/experiment_file.ts");
    const { packCommand } = await import("../../lab/experiment/pack.ts");
    const options = { ...flags, cores: cores ?? navigator.hardwareConcurrency };
    return await packCommand(await readExperiment(name, data), options);
  },
});
