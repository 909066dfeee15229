/**
 * Tests of the choice of the metrics format and of native buckets. A real Prometheus reads the
 * protobuf format in `tests/clients/native_histograms_test.ts`.
 */
import assert from "node:assert/strict";
import { MessageCodec } from "../grpc/codec.ts";
import { ProtoReader } from "../../../store/base/protobuf.ts";
import { negotiateMetrics } from "./metrics_protobuf.ts";
import { formatLabels, formatMetric } from "./metrics_text.ts";
import { NativeBuckets } from "./native_buckets.ts";

const PROTOBUF =
  "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited";

/** Numbers from 0 to 1. */
function seeded(seed: number): () => number {
  return () => (seed = seed * 48_271 % 0x7fffffff) / 0x7fffffff;
}

Deno.test("metrics: protobuf is sent only to clients that prefer it to text", () => {
  for (
    const [accept, isProtobuf] of [
      [undefined, false],
      ["*/*", false],
      ["application/vnd.kubernetes.protobuf, */*", false],
      [`${PROTOBUF};q=0.2, text/plain;q=0.3`, false],
      [`${PROTOBUF};q=0`, false],
      [`application/openmetrics-text, ${PROTOBUF};q=0.6,text/plain;q=0.3,*/*;q=0.1`, true],
    ] as const
  ) {
    const { contentType } = negotiateMetrics(accept, () => "up 1\n");
    assert.equal(contentType.includes("protobuf"), isProtobuf, String(accept));
  }
});

Deno.test("metrics in protobuf: label values keep any characters", () => {
  const codec = new MessageCodec({
    Family: ["name 1 string", "metric 4 *Metric"],
    Metric: ["label 1 *Label"],
    Label: ["name 1 string", "value 2 string"],
  });
  const random = seeded(1);
  const PIECES = ['"', "\\", "\n", "\r", "n", ",", "} 1", 'le="', "é", "\u2028", "#"];
  const text = () => Array.from({ length: 5 }, () => PIECES[random() * PIECES.length | 0]).join("");
  for (let round = 0; round < 300; round++) {
    const labels = { a: text(), le: text() };
    const metric = { name: "m_count", type: "gauge", help: "Help." } as const;
    const lines = formatMetric(metric, [{ labels: formatLabels(labels), value: 1 }]);
    const { bytes } = negotiateMetrics(PROTOBUF, () => lines.join("\n"));
    const size = new ProtoReader(bytes).int64();
    assert.deepEqual(codec.decode("Family", bytes.subarray(-size)), {
      name: "m_count",
      metric: [{ label: Object.entries(labels).map(([name, value]) => ({ name, value })) }],
    });
  }
});

Deno.test("native buckets: count each value within its bounds, in at most 160 buckets", () => {
  for (const [decades, schema] of [[2, 3], [10, 2], [20, 1]]) {
    const random = seeded(decades);
    const values = Array.from({ length: 2000 }, () => 10 ** (decades * (random() - 0.5)));
    values.push(0.5, 1, 2, 0, -3);
    const buckets = new NativeBuckets();
    for (const value of values) buckets.observe(value, 1);
    assert.deepEqual([buckets.schema, buckets.zeroCount, buckets.negative.size], [schema, 1, 1]);
    assert.ok(buckets.positive.size < 160);
    const bound = (index: number) => 2 ** (index / 2 ** schema);
    for (const [index, count] of buckets.positive) {
      const within = values.filter((value) => value > bound(index - 1) && value <= bound(index));
      assert.equal(count, within.length);
    }
  }
});
