/** `balsa experiment merge`. */
import { path } from "../../../store/base/flags/flag_types.ts";
import { defineCommand } from "../command.ts";

export const command = defineCommand({
  description:
    "Joins the parts of an experiment, and writes the same files as a run on one machine. PARTS are\n" +
    "their files, directories with .jsonl or .log files, or one file with all lines from kubectl logs.\n" +
    "Example: balsa experiment merge parts --out results",
  operands: ["PARTS..."],
  rejectsRepeats: true,
  sections: { "Results": { "out": [path, "results", "directory for the results"] } },
  async run({ out }, parts) {
    const { mergeCommand } = await import("../../lab/experiment/commands.ts");
    return await mergeCommand(parts, out);
  },
});
