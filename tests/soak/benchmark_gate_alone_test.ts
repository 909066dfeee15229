/** The error rates of the gate of `balsa benchmark`, in 40 comparisons with saved results. */
import assert from "node:assert/strict";
import { loadavg } from "node:os";
import { join } from "node:path";
import { benchmark, faulty } from "../clients/scheduling/benchmark_runs.ts";
import { withDirectory } from "../system/store/member_process.ts";
import { systemTest } from "../system/tools.ts";

const ROUNDS = 20;
const WORKLOAD = ["--workload", "SchedulingBasic/5Nodes", "--set", "initPods=0,measurePods=12"];

systemTest(
  "the gate passes a scheduler against itself, and fails one that takes 30 % longer",
  [],
  () =>
    withDirectory(async (directory) => {
      const usual = faulty(directory, "usual", "millis=100");
      const slower = faulty(directory, "slower", "millis=130");
      const run = (name: string, ...flags: string[]) =>
        benchmark(join(directory, name), ...WORKLOAD, "--repeat", "2", ...flags);
      let { out: baseline } = await run("0", "--scheduler", usual);
      const failed = { usual: 0, slower: 0 };
      for (let round = 1; round <= ROUNDS; round++) {
        const { code, out, stderr, stdout } = await run(
          ...[String(round), "--scheduler", `${usual},${slower}`, "--baseline", baseline] as const,
        );
        const tripped = (["usual", "slower"] as const)
          .filter((name) => new RegExp(`^gate failed: .*, ${name}: pods_per`, "m").test(stderr));
        for (const name of tripped) failed[name]++;
        assert.equal(code, Number(tripped.length > 0), stderr);
        const lines = `${stdout}${stderr}`.match(/^gate .*pods_per_second.*/gm)!;
        console.log(`round ${round}, load ${loadavg()[0].toFixed(1)}\n${lines.join("\n")}`);
        // The next baseline has this round's runs of the usual scheduler alone.
        const saved = JSON.parse(await Deno.readTextFile(baseline = join(out, "results.json")));
        saved.runs = saved.runs.filter((it: { scheduler: string }) => it.scheduler === "usual");
        await Deno.writeTextFile(baseline, JSON.stringify(saved));
      }
      console.log(failed);
      assert(failed.usual <= 2 && failed.slower >= 18, JSON.stringify(failed));
    }),
);
