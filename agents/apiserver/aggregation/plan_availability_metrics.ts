/**
 * PURE. Metrics of unavailable APIServices.
 * Source: kube-aggregator's controllers/status/metrics (v1.36).
 */
import { isConditionTrue } from "../../api/conditions.ts";
import type { APIService } from "../../api/kinds/extensions/api_service.ts";
import { formatLabels, formatMetric } from "../../runtime/metrics/metrics_text.ts";

/** @param services all of the cluster, those of this server included */
export function availabilityMetrics(services: readonly APIService[]): string[] {
  const samples = services.map(({ metadata, status }) => {
    const isAvailable = isConditionTrue(status?.conditions, "Available");
    const labels = formatLabels({ name: metadata.name ?? "" });
    return { labels, value: isAvailable ? 0 : 1 };
  });
  const name = "aggregator_unavailable_apiservice";
  return formatMetric(
    { name, type: "gauge", help: "1 if the API service is unavailable." },
    samples,
  );
}
