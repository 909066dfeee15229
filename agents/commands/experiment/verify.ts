/** `balsa experiment verify`. */
import { CORES_FLAG, PART_FLAG } from "../../flags/experiment_flags.ts";
import { defineCommand } from "../command.ts";

export const command = defineCommand({
  description:
    "Checks the digests of a directory of balsa experiment pack, repeats its runs, and compares all\n" +
    "results bit for bit. The exit code is 1 if anything differs. It runs the code of the pack's policies.\n" +
    "Example: balsa experiment verify artifact --part 1/16",
  operands: ["PACK"],
  rejectsRepeats: true,
  sections: { "Runs": { ...PART_FLAG, ...CORES_FLAG } },
  async run({ part, cores }, [pack]) {
    const { verifyCommand } = await import("../../lab/experiment/verify.ts");
    return await verifyCommand(pack, part, cores ?? navigator.hardwareConcurrency);
  },
});
