/** `balsa replay FILE`: runs a recorded history again under other policies. */
import { defineCommand } from "./command.ts";
import { EXPERIMENT_FLAGS, positive } from "../flags/experiment_flags.ts";

export const command = defineCommand({
  description:
    "Replays a recording of balsa record in virtual time under the given policies: the same nodes\n" +
    "and pods at the same times.\n" +
    "Example: balsa replay monday.cbor --policy default,best-fit --speed 2",
  operands: ["FILE"],
  sections: {
    "Workload": {
      "speed": [
        positive,
        "1",
        "factor by which the replay is faster than the recording, e.g. 2 or 0.5",
      ],
    },
    ...EXPERIMENT_FLAGS,
  },
  async run({ speed, ...flags }, [file]) {
    const { simulate } = await import("../lab/simulation/command.ts");
    return await simulate({
      ...flags,
      demand: null,
      source: { kind: "recording", file, speed },
      seeds: flags.seeds.flat(),
      command: ["balsa", ...Deno.args].join(" "),
    });
  },
});
