/**
 * Metrics about the collection itself: whether lists and watches succeed, and that one process
 * shows all objects.
 * Source: kube-state-metrics' pkg/watch/watch.go, pkg/metricshandler and pkg/app (v2.19).
 */
import type { Resource } from "../../api/resource.ts";
import type { Client } from "../../client/client.ts";
import { formatLabels, formatMetric } from "../../runtime/metrics/metrics_text.ts";
import { Counter } from "../../runtime/metrics/series.ts";

export class SelfMetrics {
  readonly #lists = new Counter("kube_state_metrics_list_total", "Lists by resource and result.");
  readonly #watches = new Counter(
    "kube_state_metrics_watch_total",
    "Watches by resource and result.",
  );

  /** @returns a client whose lists and watches are counted */
  count(client: Client): Client {
    const counted = <T>(counter: Counter, resource: Resource, work: Promise<T>): Promise<T> => {
      const add = (result: "success" | "error") =>
        counter.add(formatLabels({ result, resource: `*${resource.version}.${resource.kind}` }));
      work.then(() => add("success"), () => add("error"));
      return work;
    };
    return {
      get: (...args) => client.get(...args),
      create: (...args) => client.create(...args),
      update: (...args) => client.update(...args),
      patch: (...args) => client.patch(...args),
      delete: (...args) => client.delete(...args),
      deleteCollection: (...args) => client.deleteCollection(...args),
      bindMany: (bindings) => client.bindMany(bindings),
      reportMany: (reports) => client.reportMany(reports),
      list: (resource, options) => counted(this.#lists, resource, client.list(resource, options)),
      watch: (resource, options) =>
        counted(this.#watches, resource, client.watch(resource, options)),
    };
  }

  lines(): string[] {
    const shard = formatLabels({ shard_ordinal: "0" });
    return [
      ...this.#lists.lines(),
      ...this.#watches.lines(),
      ...formatMetric({
        name: "kube_state_metrics_shard_ordinal",
        type: "gauge",
        help: "Number of this shard.",
      }, [{ labels: shard, value: 0 }]),
      ...formatMetric({
        name: "kube_state_metrics_total_shards",
        type: "gauge",
        help: "Number of shards: one process shows all objects.",
      }, [{ labels: "", value: 1 }]),
    ];
  }
}
