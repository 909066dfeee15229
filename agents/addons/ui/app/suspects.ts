/** PURE. Selects the rows whose objects have to be read to find problems, by kubectl's columns. */
import type { ApiResource } from "./data/discovery.ts";
import { toneOf } from "./formats.ts";
import type { LiveList } from "./data/live_list.ts";
import type { Row } from "./rows.ts";

export interface Followed {
  readonly resource: ApiResource;
  readonly list: LiveList;
}

export interface Suspect {
  readonly resource: ApiResource;
  readonly row: Row;
  /** The number of objects that it represents. */
  readonly count: number;
}

type Table = Pick<LiveList, "columns" | "view">;

const columnOf = ({ columns }: Table, wanted: string) =>
  columns.findIndex(({ name }) => name === wanted);

/** Rows by their status, the most frequent one first. */
export function statesOf(list: Table): (readonly [status: string, rows: readonly Row[]])[] {
  const at = columnOf(list, "Status");
  return [...Map.groupBy(list.view.shown, ({ cells }) => String(cells[at]))]
    .sort(([, a], [, b]) => b.length - a.length);
}

/** The number of nodes that a hollow kubelet has registered. */
export function countSimulated(nodes: Table): number {
  const at = columnOf(nodes, "Container-Runtime");
  return nodes.view.shown.filter(({ cells }) => String(cells[at]).startsWith("hollow:")).length;
}

/** Workloads with fewer pods in a column than they should have. */
export function shortRows(list: Table, column: "Ready" | "Up-to-date"): Row[] {
  const [at, ready, desired] = [column, "Ready", "Desired"].map((name) => columnOf(list, name));
  if (at < 0) return [];
  return list.view.shown.filter(({ cells }) =>
    parseInt(String(cells[at])) < Number(String(cells[ready]).split("/")[1] ?? cells[desired])
  );
}

/** Groups of rows with the same status; failures come first. */
function unwell(list: Table): (readonly Row[])[] {
  const states = statesOf(list).filter(([status]) => !/^(Terminating|Ready,)/.test(status));
  return ["bad", "waiting"].flatMap((tone) =>
    states.filter(([status]) => toneOf("Status", status) === tone).map(([, rows]) => rows)
  );
}

/** The first pod of each workload, revision and status represents the others. */
export function suspectsOf(followed: readonly Followed[]): Suspect[] {
  const ownerOf = ({ namespace, workload }: Row) => `${namespace} ${workload}`;
  const revisionOf = (row: Row) =>
    `${ownerOf(row)} ${
      row.labels?.["pod-template-hash"] ?? row.labels?.["controller-revision-hash"]
    }`;
  const pods = followed.filter(({ resource }) => resource.kind === "Pod").flatMap((
    { list, resource },
  ) =>
    unwell(list).flatMap((rows) => [...Map.groupBy(rows, revisionOf).values()])
      .map((rows) => ({ resource, row: rows[0], count: rows.length }))
  );
  const owners = new Set(pods.map(({ row }) => ownerOf(row)));
  const others = followed.filter(({ resource }) => resource.kind !== "Pod").flatMap(
    ({ list, resource }) => {
      const owning = list.view.shown.filter(({ name, namespace }) =>
        owners.has(`${namespace} ${resource.kind}/${name}`)
      );
      const short = [...shortRows(list, "Ready"), ...shortRows(list, "Up-to-date")];
      return [...new Set([...owning, ...unwell(list).flat(), ...short])]
        .map((row) => ({ resource, row, count: 1 }));
    },
  );
  return [...pods, ...others];
}
