/** The tables of `bench/schedulers.ts`, in Markdown. */
import { formatNumber } from "./format_number.ts";
import type { DataItem } from "./result.ts";

const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |\n`;

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => "---"), ...rows].map(line).join("");
}

/** With the sizes that parameters have changed. */
function nameOf({ labels: { Name } }: DataItem): string {
  const [name, ...changes] = Name.split(" ");
  const sizes = /initNodes=(\d+).*measurePods=(\d+)/.exec(changes.join());
  return sizes === null ? name : name.replace(/\/.*/, `/${sizes[1]}Nodes_${sizes[2]}Pods`);
}

const percent = ({ data }: DataItem) => `${Math.round(data.control_plane_percent)} %`;

export function formatSchedulers(items: readonly DataItem[]): string {
  const own = items.filter(({ labels }) => labels.Server === "Balsa");
  const all = table(
    [
      ...["workload", "scheduler", "pods/s", "p99 ms", "CPU µs per pod", "MiB"],
      ...["requests per pod", "violations", "control plane's share"],
    ],
    own.map((item, at) => {
      const { data, labels } = item;
      return [
        own[at - 1]?.labels.Name === labels.Name ? "" : nameOf(item),
        labels.Scheduler + (/was the bottleneck/.test(labels.Warnings) ? " †" : ""),
        ...[data.Average, data.latency_p99_ms, data.scheduler_cpu_micros].map(formatNumber),
        ...[data.scheduler_peak_mib, data.requests_per_pod].map(formatNumber),
        String(data.violations),
        percent(item),
      ];
    }),
  );
  const pairs = items.filter((item) => !own.includes(item)).map((peer) => {
    const { Name, Scheduler } = peer.labels;
    return [
      own.find(({ labels }) => labels.Name === Name && labels.Scheduler === Scheduler)!,
      peer,
    ];
  });
  const isDisturbed = items.some(({ labels }) => /other processes/.test(labels.Warnings));
  const note = isDisturbed
    ? "\n**Other processes were using the machine: compare CPU times, not speeds.**\n"
    : "";
  if (pairs.length === 0) return all + note;
  const rankOf = (side: number, { data }: DataItem) =>
    1 + pairs.filter((pair) => pair[side].data.Average > data.Average).length;
  const both = table(
    [
      ...["kube-scheduler on", "Balsa, pods/s", "kube-apiserver", "ratio", "ranks"],
      ...["control plane: CPU µs per pod", "its share"],
    ],
    pairs.map((pair) => [
      nameOf(pair[0]),
      ...pair.map(({ data }) => formatNumber(data.Average)),
      `${(pair[0].data.Average / pair[1].data.Average).toFixed(1)}×`,
      pair.map((item, side) => rankOf(side, item)).join(" / "),
      pair.map(({ data }) => formatNumber(data.control_plane_cpu_micros)).join(" / "),
      pair.map(percent).join(" / "),
    ]),
  );
  return `${all}\n${both}${note}`;
}
