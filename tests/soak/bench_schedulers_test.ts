/** Tests of the bench that runs one scheduler on Balsa and on kube-apiserver. */
import assert from "node:assert/strict";
import { runBench } from "../system/bench_results.ts";
import { systemTest } from "../system/tools.ts";

systemTest(
  "bench schedulers: measures kube-scheduler on Balsa and on kube-apiserver",
  ["kube-apiserver", "kube-scheduler", "etcd-3.5"],
  async () => {
    const { items, printed } = await runBench(
      "schedulers --only JobBacklog --scheduler kube-scheduler",
    );
    assert.deepEqual(items.map(({ labels }) => labels.Server), ["Balsa", "kube-apiserver"]);
    for (const { data } of items) assert(data.Average > 0 && data.control_plane_cpu_micros > 0);
    assert.match(printed, /\| JobBacklog\/\w+ \| [\d,.]+ \| [\d,.]+ \| [\d.]+× \|/);
  },
);
