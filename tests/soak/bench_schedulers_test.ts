/** Tests of the bench that runs one scheduler on Balsa and on kube-apiserver. */
import assert from "node:assert/strict";
import { testKubernetes } from "../../bench/apiserver/kubernetes.ts";
import { benchSchedulers } from "../../bench/schedulers.ts";
import { formatSchedulers } from "../../bench/schedulers_table.ts";
import { systemTest } from "../system/tools.ts";

systemTest(
  "bench schedulers: measures kube-scheduler on Balsa and on kube-apiserver",
  ["kube-apiserver", "kube-scheduler", "etcd-3.5"],
  async () => {
    const items = await benchSchedulers({
      ...{ workloads: ["JobBurst/5Nodes"], schedulers: ["kube-scheduler"], flags: [] },
      ...{ repeat: 1, peer: testKubernetes(), say: () => {} },
    });
    assert.deepEqual(items.map(({ labels }) => labels.Server), ["Balsa", "kube-apiserver"]);
    for (const { data } of items) assert(data.Average > 0 && data.control_plane_cpu_micros > 0);
    assert.match(
      formatSchedulers(items),
      /\| JobBurst\/5Nodes \| [\d,.]+ \| [\d,.]+ \| [\d.]+× \|/,
    );
  },
);
