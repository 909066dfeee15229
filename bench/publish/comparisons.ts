/** PURE. Selects from the results of all benches: the headlines, and the figures that Balsa loses. */
import { type Figure, figuresOf, isCost, ratioOf } from "../harness/figures.ts";
import type { BenchResult, DataItem } from "../harness/result.ts";
import { type Headline, HEADLINES, PUBLISHED } from "./published.ts";

/** By the name of their bench. */
export type Results = ReadonlyMap<string, BenchResult>;

export interface Comparison extends Pick<Headline, "what" | "summary"> {
  readonly figure: Figure;
}

/** Lower ratios are not rounded to 1.00. */
const MIN_EVEN_RATIO = 0.995;

const SCHEDULER_MEASURES: readonly (readonly [key: string, name: string, unit: string])[] = [
  ["Average", "rate", "pods/s"],
  ["latency_p99_ms", "p99", "ms"],
  ["scheduler_cpu_micros", "CPU time", "µs"],
  ["scheduler_peak_mib", "memory", "MiB"],
  ["requests_per_pod", "requests", "requests per pod"],
];

/** Errors: throws if a result lacks a row, or its peer. */
export function headlinesOf(results: Results): Comparison[] {
  return HEADLINES.map(({ id, measure, row, summary, what }) => {
    const figure = results.get(id)?.dataItems.flatMap(figuresOf)
      .find((it) => it.row.endsWith(row) && it.measure === measure);
    if (figure?.peer === undefined) throw new Error(`${id}.json has no row "${row}" with a peer`);
    return { what, summary, figure };
  });
}

/** @returns every loss; of a measure that several rows of a bench have, the worst one */
export function lossesOf(results: Results): Comparison[] {
  const itemsOf = (id: string) => results.get(id)?.dataItems ?? [];
  return [
    ...PUBLISHED.flatMap(({ id, subject }) =>
      subject === undefined ? [] : worstOf(subject, itemsOf(id).flatMap(figuresOf))
    ),
    ...worstOf("schedulers side by side", schedulerFigures(itemsOf("schedulers"))),
  ];
}

function worstOf(subject: string, figures: readonly Figure[]): Comparison[] {
  const compared = figures
    .filter(({ peer, unit }) => peer !== undefined && (isCost(unit) || unit.endsWith("/s")));
  return [...Map.groupBy(compared, ({ measure, row }) => measure ?? row).values()].flatMap(
    (all) => {
      const lost = all.filter((figure) => ratioOf(figure) < MIN_EVEN_RATIO);
      const [figure] = lost.toSorted((a, b) => ratioOf(a) - ratioOf(b));
      if (figure === undefined) return [];
      const count = all.length > 1 ? ` (${lost.length} of ${all.length})` : "";
      const measure = figure.measure === undefined ? "" : `**${figure.measure}**${count}: `;
      return [{ what: `${subject}: ${measure}${figure.row}`, figure }];
    },
  );
}

/** Balsa's scheduler beside each other one that has bound all pods of the same workload. */
function schedulerFigures(items: readonly DataItem[]): Figure[] {
  const complete = items
    .filter(({ data, labels }) => labels.Server === "Balsa" && data.unbound_pods === 0);
  return complete.flatMap(({ data, labels: { Name, Scheduler } }) => {
    const own = complete.find(({ labels }) => labels.Name === Name && labels.Scheduler === "balsa");
    if (own === undefined || Scheduler === "balsa") return [];
    const names = { row: Name.split("/")[0], peerName: Scheduler };
    return SCHEDULER_MEASURES.map(([key, measure, unit]) => (
      { ...names, measure, unit, own: own.data[key], peer: data[key] }
    ));
  });
}
