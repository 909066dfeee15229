/** Prometheus' text format, in which every component shows its metrics. */

export interface Metric {
  readonly name: string;
  readonly type: "counter" | "gauge" | "histogram" | "summary";
  readonly help: string;
}

/** One value; labels in the format of `formatLabels`, "" = none. */
export interface Sample {
  readonly labels: string;
  readonly value: number;
  /** Time of the measurement, milliseconds since 1970; absent = now. */
  readonly atMillis?: number;
}

/** @returns the lines of a metric with all its values */
export function formatMetric(metric: Metric, samples: readonly Sample[]): string[] {
  return [...formatHead(metric), ...samples.map((sample) => formatSample(metric.name, sample))];
}

export function formatHead({ name, type, help }: Metric): string[] {
  return [`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`];
}

export function formatSample(name: string, { labels, value, atMillis }: Sample): string {
  const time = atMillis === undefined ? "" : ` ${Math.round(atMillis)}`;
  const text = value === Infinity ? "+Inf" : value;
  return `${name}${labels === "" ? "" : `{${labels}}`} ${text}${time}`;
}

/** @returns `a="b",c="d"` */
export function formatLabels(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels).map(([name, value]) => `${name}="${escape(value)}"`).join();
}

function escape(value: string): string {
  return value.replace(/[\\"\n]/g, (char) => char === "\n" ? "\\n" : `\\${char}`);
}

/** The inverse of `escape`, also for help texts. */
export function unescapeText(text: string): string {
  return text.replace(/\\(.)/g, (_, char) => char === "n" ? "\n" : char);
}

const SAMPLE = /^([\w:]+)(?:\{(.*)\})? (\S+)(?: (-?\d+))?\s*$/s;
const LABEL = /\b(\w+)="((?:[^"\\]|\\.)*)"/gs;

/** @returns null for a comment or a malformed line */
export function parseSample(line: string): Sample & { readonly name: string } | null {
  const match = SAMPLE.exec(line);
  if (match === null) return null;
  const [, name, labels = "", value, time] = match;
  const atMillis = time === undefined ? undefined : Number(time);
  return { name, labels, value: parseValue(value), atMillis };
}

export function parseValue(text: string): number {
  return Number(text.replace(/Inf$/, "Infinity"));
}

/** The inverse of `formatLabels`. */
export function parseLabels(labels: string): Record<string, string> {
  const pairs = Array.from(labels.matchAll(LABEL), ([, name, text]) => [name, unescapeText(text)]);
  return Object.fromEntries(pairs);
}
