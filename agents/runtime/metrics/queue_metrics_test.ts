/** Tests of the metrics of a work queue. */
import assert from "node:assert/strict";
import { ManualClock } from "../../machine/manual_clock.ts";
import { QueueMetrics } from "./queue_metrics.ts";
import { WorkQueue } from "../work_queue.ts";

Deno.test("a queue reports added and waiting keys, waits, work and retries", async () => {
  const clock = new ManualClock();
  const metrics = new QueueMetrics(clock);
  const queue = new WorkQueue({ clock, observer: metrics.observe("deployments") });
  queue.add("a");
  queue.add("a");
  queue.add("b");
  await clock.advance(2_000);
  assert.equal(queue.take(), "a");
  await clock.advance(500);
  queue.done("a");
  queue.addRateLimited("a");
  const lines = new Set(metrics.lines());
  const of = '{name="deployments"}';
  for (
    const line of [
      `workqueue_adds_total${of} 2`,
      `workqueue_depth${of} 1`,
      `workqueue_queue_duration_seconds_sum${of} 2`,
      `workqueue_work_duration_seconds_sum${of} 0.5`,
      `workqueue_work_duration_seconds_bucket{name="deployments",le="+Inf"} 1`,
      `workqueue_retries_total${of} 1`,
    ]
  ) assert(lines.has(line), `${line}\n${[...lines].join("\n")}`);
  queue.close();
});
