/** Tests of usage from the documents of kubelets and exporters. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { queryOf } from "./measures.ts";
import { readMetrics, readSummary, valuesOf } from "./readings.ts";

const WEB = { namespace: "shop", name: "web" };
const OF = 'namespace="shop",pod="web"';

Deno.test("a pod's usage is the sum of its containers, without its sandbox and other pods", () => {
  const text = `# TYPE container_cpu_usage_seconds_total counter
container_cpu_usage_seconds_total{container="a",${OF}} 1.5 7000
container_cpu_usage_seconds_total{container="b",${OF}} 2e0 8000\r
container_cpu_usage_seconds_total{container="",${OF}} 3.6 8000
container_cpu_usage_seconds_total{container="POD",${OF}} 0.1 8000
container_cpu_usage_seconds_total{container="a",namespace="shop",pod="web-2"} 9 8000
container_memory_working_set_bytes{container="a",${OF}} NaN
container_network_receive_bytes_total{container="",interface="eth0",${OF}} 100
container_network_receive_bytes_total{container="",interface="lo",${OF}} 50
DCGM_FI_DEV_GPU_UTIL{gpu="0",${OF}} 100
DCGM_FI_DEV_GPU_UTIL{gpu="1",${OF}} 50
DCGM_FI_DEV_GPU_UTIL{gpu="2",namespace="",pod=""} 0
`;
  assert.deepEqual(readMetrics(text, WEB, 9), {
    cpu: [8000, 3.5],
    received: [9, 100],
    gpu: [9, 0.75],
  });
  assert.deepEqual(readMetrics(text, { namespace: "", name: "node" }, 9).gpu, [9, 0.5]);
});

Deno.test("the text of a label is never read as another label or a value", () => {
  const hostile = fc.array(fc.constantFrom('"', "\\", "\n", "} 5", ",", OF, "x")).map((all) =>
    all.join("")
  );
  fc.assert(
    fc.property(hostile, fc.nat(), (image, bytes) => {
      const line = (labels: string) =>
        `container_memory_working_set_bytes{container="a",${labels},image=${
          JSON.stringify(image)
        }} ${bytes}`;
      assert.deepEqual(readMetrics(line(OF), WEB, 1), { memory: [1, bytes] });
      assert.deepEqual(readMetrics(line('namespace="shop",pod="db"'), WEB, 1), {});
    }),
  );
});

Deno.test("counters become rates, except after a reset or without a new measurement", () => {
  const at = (seconds: number, bytes: number) =>
    readSummary({
      cpu: { usageCoreNanoSeconds: bytes * 1e7 },
      network: { interfaces: [{ rxBytes: bytes, txBytes: 0 }] },
      fs: { usedBytes: 7 },
    }, seconds * 1_000);
  assert.deepEqual(valuesOf(at(10, 100), at(20, 300)), {
    cpu: 0.2,
    received: 20,
    sent: 0,
    disk: 7,
  });
  assert.deepEqual(valuesOf(at(10, 300), at(20, 100)), { sent: 0, disk: 7 });
  assert.deepEqual(valuesOf(at(10, 100), at(10, 100)), { disk: 7 });
  assert.deepEqual(valuesOf({}, at(10, 100)), { disk: 7 });
});

Deno.test("a name stays a string in PromQL", () => {
  assert.match(queryOf("cpu", { namespace: "a", name: '"} or up{' }, 60), /pod="\\"\} or up\{",/);
});

Deno.test("a node's traffic is that of its busiest interface, and its GPUs have either label", () => {
  const node = { namespace: "", name: "n" };
  assert.doesNotMatch(queryOf("received", node, 60), /sum\(/);
  assert.match(queryOf("received", { ...node, namespace: "a" }, 60), /sum\(rate/);
  assert.match(queryOf("gpu", node, 60), /\{Hostname="n"\}.*\{hostname="n"\}/);
});
