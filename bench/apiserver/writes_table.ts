/** PURE. The table of `bench/apiserver/writes.ts`. */
import { formatNumber } from "../harness/format_number.ts";
import type { DataItem } from "../harness/result.ts";

/** @returns the table with its head; a ratio above 1 is in favour of the measured tree */
export function writesTable(items: readonly DataItem[]): string[][] {
  const others = ["Earlier", "Peer"].flatMap((side) => {
    const name = items.find(({ labels }) => side in labels)?.labels[side];
    return name === undefined ? [] : [{ side, name }];
  });
  return [
    ["what", "unit", "Balsa", ...others.flatMap(({ name }) => [name, "ratio"])],
    ...items.map(({ data, labels, unit }) => [
      labels.Step === undefined ? labels.Name : `· ${labels.Step}`,
      unit,
      formatNumber(data.Average),
      ...others.flatMap(({ side }) =>
        side in data ? [formatNumber(data[side]), `${data[`${side}Ratio`].toFixed(2)}×`] : ["", ""]
      ),
    ]),
  ];
}
