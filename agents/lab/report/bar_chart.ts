/** Bar charts as standalone SVG: one group of bars per category, one bar per series. */
import type { Estimate } from "../statistics.ts";
import { colourOf, frame, legendText, PLOT, scaleOf, type Titles } from "./line_chart.ts";
import { escapeXml } from "./page.ts";

export interface BarChart extends Titles {
  readonly categories: readonly string[];
  readonly series: readonly {
    readonly name: string;
    /** One per category; `reference` is drawn as a diamond; null = no bar. */
    readonly bars: readonly ((Estimate & { readonly reference?: number }) | null)[];
  }[];
  /** Legend of the diamonds. */
  readonly referenceName?: string;
  /** True for points with intervals instead of bars; the axis then covers only their range. */
  readonly isZoomed?: boolean;
}

export function barChart(chart: BarChart): string {
  const { categories, series, referenceName, isZoomed } = chart;
  const values = series.flatMap(({ bars }) =>
    bars.flatMap((it) => it ? [it.high, isZoomed ? it.low : 0, it.reference ?? it.high] : [])
  );
  const ys = scaleOf(values, PLOT.bottom, PLOT.top, chart.leastY);
  const group = (PLOT.right - PLOT.left) / categories.length;
  const width = group / (series.length + 1);
  const round = (x: number) => Number(x.toFixed(1));
  const legendY = (index: number) => PLOT.top + 8 + 20 * index;
  const legend = (index: number, name: string) => legendText(name, legendY(index));
  const diamond = (x: number, y: number) =>
    `<path d="M${x} ${round(y - 4)}l4 4-4 4-4-4Z" fill="#fff" stroke="#000"/>`;
  return frame(chart, ys, [
    ...categories.map((name, at) =>
      `<text x="${round(PLOT.left + group * (at + 0.5))}" y="${PLOT.bottom + 18}" ` +
      `text-anchor="middle">${escapeXml(name)}</text>`
    ),
    ...series.flatMap(({ name, bars }, index) => [
      ...bars.flatMap((bar, at) => {
        if (bar === null) return [];
        const { mean, low, high, reference } = bar;
        const x = round(PLOT.left + group * at + width * (index + 1));
        if (isZoomed) {
          const cap = (y: number) => `M${round(x - 5)} ${ys.at(y)}h10`;
          return `<path d="M${x} ${ys.at(low)}V${ys.at(high)}${cap(low)}${cap(high)}" ` +
            `stroke="${colourOf(index)}" stroke-width="2"/>` +
            `<circle cx="${x}" cy="${ys.at(mean)}" r="4" fill="${colourOf(index)}"/>`;
        }
        return `<path d="M${x} ${ys.at(0)}V${ys.at(mean)}" stroke="${colourOf(index)}" ` +
          `stroke-width="${round(0.9 * width)}"/>` +
          `<path class="ink" d="M${x} ${ys.at(Math.max(0, low))}V${ys.at(high)}"/>` +
          (reference === undefined ? "" : diamond(x, ys.at(reference)));
      }),
      `<path d="M${PLOT.right + 12} ${legendY(index)}h20" stroke="${colourOf(index)}" ` +
      `stroke-width="10"/>${legend(index, name)}`,
    ]),
    ...referenceName === undefined ? [] : [
      diamond(PLOT.right + 22, legendY(series.length)) + legend(series.length, referenceName),
    ],
  ]);
}
