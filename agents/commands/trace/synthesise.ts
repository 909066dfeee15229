/** `balsa trace synthesise`: a new trace that resembles another one. */
import { integer, optional, path, required } from "../../../store/base/flags/flag_types.ts";
import { defineCommand } from "../command.ts";
import { checkWorkloadFlags, sourceOf, WORKLOAD_FLAGS } from "../workload_flags.ts";

export const command = defineCommand({
  description:
    "Writes a new trace that resembles another one, of any size: it samples whole jobs, and the\n" +
    "times between them.\n" +
    "Example: balsa trace synthesise --trace clusterdata/ --count 1000000 --out large.cbor",
  rejectsRepeats: true,
  sections: {
    "Workload": WORKLOAD_FLAGS,
    "Results": {
      "count": [integer(1, 10_000_000), "10000", "number of jobs"],
      "node-count": [
        optional(integer(1, 1_000_000)),
        "",
        "number of nodes (default: those of the trace)",
      ],
      "seed": [integer(0, 4_294_967_295), "42", "seed of random choices"],
      "out": [required(path), "", "write the new trace to this new file"],
    },
  },
  check: checkWorkloadFlags,
  async run(flags) {
    const { synthesiseCommand } = await import("../../lab/simulate/trace/command.ts");
    const { count, nodeCount, seed, out } = flags;
    return await synthesiseCommand(sourceOf(flags)!, { jobs: count, nodes: nodeCount, seed }, out);
  },
});
