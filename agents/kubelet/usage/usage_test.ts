/** Tests of a node's usage, and of its resource metrics in upstream's format. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { startCommand } from "../../machine/start_command.ts";
import { readMachineUsage, usageOf } from "./machine_usage.ts";
import { formatResourceMetrics } from "./resource_metrics.ts";

Deno.test("a machine's usage is its busy CPU time and the memory that is not available", () => {
  const times = { user: 1000, nice: 20, sys: 300, idle: 90_000, irq: 6 };
  const usage = usageOf([{ times }, { times }], { total: 1000, available: 300 }, 7);
  assert.deepEqual(usage, { atMillis: 7, cpuSeconds: 2.652, memoryBytes: 700 });
});

Deno.test("a machine's usage can be read with the permissions of the task `up`", async () => {
  const permissions = startCommand([]).command.filter((word) => word.startsWith("--allow-"));
  const module = join(import.meta.dirname!, "machine_usage.ts");
  const code =
    `import { readMachineUsage } from "${module}"; console.log(await readMachineUsage(7));`;
  const script = await Deno.makeTempFile({ suffix: ".ts" });
  await Deno.writeTextFile(script, code);
  const args = ["run", "--no-config", "--no-prompt", "--no-check", ...permissions, script];
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  await Deno.remove(script);
  const text = new TextDecoder().decode(stdout);
  assert.match(text, /cpuSeconds: [1-9]/, new TextDecoder().decode(stderr));
  assert.match(text, /memoryBytes: [1-9]/);
});

Deno.test("a machine's usage includes its used and its anonymous memory", async () => {
  const { memory, memoryBytes } = await readMachineUsage(7);
  assert(memory!.rssBytes > 2 ** 24 && memory!.rssBytes < memory!.usedBytes);
  assert(memory!.usedBytes >= memoryBytes);
});

Deno.test("resource metrics have upstream's names and a timestamp", () => {
  const at = { atMillis: 5_000 };
  const one = { ...at, namespace: "a", pod: "p", startedAtMillis: 1_500, memoryBytes: 10 };
  const text = formatResourceMetrics({ ...at, cpuSeconds: 8.5, memoryBytes: 99 }, [
    { ...one, container: "x", cpuSeconds: 1 },
    { ...one, container: "y", cpuSeconds: 2 },
  ]);
  assert.deepEqual(text.split("\n").filter((line) => !line.startsWith("#")), [
    `container_cpu_usage_seconds_total{container="x",namespace="a",pod="p"} 1 5000`,
    `container_cpu_usage_seconds_total{container="y",namespace="a",pod="p"} 2 5000`,
    `container_memory_working_set_bytes{container="x",namespace="a",pod="p"} 10 5000`,
    `container_memory_working_set_bytes{container="y",namespace="a",pod="p"} 10 5000`,
    `container_start_time_seconds{container="x",namespace="a",pod="p"} 1.5 5000`,
    `container_start_time_seconds{container="y",namespace="a",pod="p"} 1.5 5000`,
    "node_cpu_usage_seconds_total 8.5 5000",
    "node_memory_working_set_bytes 99 5000",
    `pod_cpu_usage_seconds_total{namespace="a",pod="p"} 3 5000`,
    `pod_memory_working_set_bytes{namespace="a",pod="p"} 20 5000`,
    "resource_scrape_error 0",
    "",
  ]);
});

Deno.test("without usage from the runtime, only the node's metrics and an error are exported", () => {
  const text = formatResourceMetrics({ atMillis: 1, cpuSeconds: 1, memoryBytes: 1 }, null);
  assert.match(text, /^resource_scrape_error 1$/m);
  assert.doesNotMatch(text, /container_/);
});
