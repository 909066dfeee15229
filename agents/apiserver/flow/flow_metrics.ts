/**
 * The numbers of priority and fairness in Prometheus' text format.
 * Source: apiserver's util/flowcontrol/metrics (v1.36).
 */
import {
  formatHead,
  formatLabels,
  formatMetric,
  formatSample,
  type Metric,
} from "../../runtime/metrics/metrics_text.ts";
import type { LevelState, SchemaCounts } from "./level_state.ts";

type PerLevel = readonly [name: string, help: string, value: (level: LevelState) => number];
type PerSchema = readonly [
  name: string,
  type: "counter" | "gauge",
  help: string,
  value: (counts: SchemaCounts) => number,
];

const PREFIX = "apiserver_flowcontrol_";

const PER_LEVEL: readonly PerLevel[] = [
  ["nominal_limit_seats", "Seats by a level's shares.", ({ bounds }) => bounds.nominal],
  ["lower_limit_seats", "Seats that a level never lends.", ({ bounds }) => bounds.least],
  [
    "upper_limit_seats",
    "Maximum seats of a level, including borrowed ones.",
    ({ bounds }) => bounds.most,
  ],
  ["current_limit_seats", "Seats of a level at the moment.", ({ fair }) => fair.limit],
];

const PER_SCHEMA: readonly PerSchema[] = [
  ["dispatched_requests_total", "counter", "Requests that ran.", (one) => one.dispatched],
  [
    "current_executing_requests",
    "gauge",
    "Requests that run now.",
    (one) => one.executingRequests,
  ],
  ["current_executing_seats", "gauge", "Seats taken now.", (one) => one.executingSeats],
  ["current_inqueue_requests", "gauge", "Requests that wait now.", (one) => one.waitingRequests],
  ["current_inqueue_seats", "gauge", "Seats waited for now.", (one) => one.waitingSeats],
];

export function formatFlowMetrics(levels: ReadonlyMap<string, LevelState>): string[] {
  const metric = (name: string, type: Metric["type"], help: string) =>
    ({ name: PREFIX + name, type, help }) as const;
  const schemas = [...levels].flatMap(([level, state]) =>
    Array.from(state.counts.values(), (counts) => ({
      labels: formatLabels({ priority_level: level, flow_schema: counts.schema }),
      counts,
    }))
  );
  const refused = schemas.flatMap(({ labels, counts }) =>
    Object.entries(counts.refused).filter(([, count]) => count > 0).map(([reason, value]) => ({
      labels: `${labels},${formatLabels({ reason })}`,
      value,
    }))
  );
  const waits = metric(
    "request_wait_duration_seconds",
    "summary",
    "Waiting time of requests that were then executed.",
  );
  return [
    ...PER_LEVEL.flatMap(([name, help, value]) =>
      formatMetric(
        metric(name, "gauge", help),
        Array.from(levels, ([level, state]) => ({
          labels: formatLabels({ priority_level: level }),
          value: value(state),
        })),
      )
    ),
    ...PER_SCHEMA.flatMap(([name, type, help, value]) =>
      formatMetric(
        metric(name, type, help),
        schemas.map(({ labels, counts }) => ({ labels, value: value(counts) })),
      )
    ),
    ...formatMetric(
      metric("rejected_requests_total", "counter", "Requests that were turned away."),
      refused,
    ),
    ...formatHead(waits),
    ...schemas.flatMap(({ labels, counts }) => [
      formatSample(`${waits.name}_sum`, { labels, value: counts.waitedMillis / 1000 }),
      formatSample(`${waits.name}_count`, { labels, value: counts.waited }),
    ]),
  ];
}
