/** `balsa experiment job`. */
import { stringify } from "yaml";
import { integer, name, optional, required, single } from "../../../store/base/flags/flag_types.ts";
import { jobOf } from "../../lab/experiment/job.ts";
import { defineCommand } from "../command.ts";

const MAX_PARTS = 10_000;

const jobName = single<string>(
  "NAME",
  (value) =>
    /^[a-z0-9]([a-z0-9-]{0,50}[a-z0-9])?$/.test(value)
      ? { value }
      : { problem: "must be up to 52 lower-case letters, digits and hyphens" },
);

export const command = defineCommand({
  description:
    "Prints an Indexed Job that runs an experiment in parts, on any Kubernetes cluster. Build its image\n" +
    "from the Containerfile of balsa experiment pack. The pods' logs are the results; a kubelet keeps\n" +
    "10 MiB of a log, which is about 500 runs. Example:\n" +
    "  balsa experiment job --image IMAGE --parts 16 | kubectl apply -f -\n" +
    "  kubectl wait --for condition=complete --timeout 24h job/experiment\n" +
    "  kubectl logs --selector job-name=experiment --tail -1 > parts.log\n" +
    "  balsa experiment merge parts.log",
  rejectsRepeats: true,
  sections: {
    "Job": {
      "image": [required(name), "", "image with the pack"],
      "name": [jobName, "experiment", "name of the Job"],
      "parts": [integer(1, MAX_PARTS), "16", "number of pods that share the runs"],
      "parallelism": [
        optional(integer(1, MAX_PARTS)),
        "",
        "number of pods that run at the same time (default: all)",
      ],
      "cores": [integer(1, 1024), "1", "CPUs that each pod requests and uses"],
      "memory": [integer(1), "1024", "MiB of memory that each pod requests", "memoryMib"],
    },
  },
  run(flags) {
    console.log(stringify(jobOf(flags), { version: "1.1" }).trimEnd());
    return Promise.resolve(0);
  },
});
