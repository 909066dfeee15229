/** The rows that the Go program of this directory measures, and the server that each needs. */
import type { Choice } from "../flags.ts";

export interface ClientScale {
  /** Requests of a row: before the measurement, at the maximum load, at half of it, one at a time. */
  readonly warmUp: number;
  readonly requests: number;
  readonly halfLoad: number;
  readonly oneClient: number;
  /** Each has a watcher in the rows with watchers. */
  readonly nodes: number;
  /** Pods of the rows that schedule, on half as many nodes. */
  readonly scheduled: number;
  /** Pods of the row that measures memory. */
  readonly running: number;
}

/** Rows that run on one new server per side. */
export interface Group {
  readonly rows: readonly (Choice & { readonly unit?: string })[];
  readonly sizes: Omit<ClientScale, "scheduled" | "running">;
  readonly isAudited?: boolean;
  /** A controller of Balsa that would write the measured objects. */
  readonly without?: string;
  /** True if only a scheduler process is measured; both sides then use Balsa's API server. */
  readonly isOfScheduler?: boolean;
  /** True if the rows need a whole cluster, which the peer is not. */
  readonly ownOnly?: boolean;
}

/** As in rows.go. */
const INFORMERS = 10;
const PODS_PER_NODE = 100;

export function groupsOf({ scheduled, running, ...sizes }: ClientScale): readonly Group[] {
  const count = (value: number) => value.toLocaleString("en-US");
  const watchers = `${INFORMERS + sizes.nodes} watchers`;
  const alone = (row: Group["rows"][number], requests: number, nodes: number): Group => ({
    rows: [row],
    sizes: { ...sizes, requests, nodes, halfLoad: 0, oneClient: 0 },
    ownOnly: true,
  });
  const nodes = Math.ceil(scheduled / 2);
  const scheduling = (id: string, pods: string) => {
    const name = `${count(scheduled)} ${pods} created, scheduled and bound on ${count(nodes)} ` +
      "nodes, each with its Event";
    return alone({ id, name, unit: "pods/s" }, scheduled, nodes);
  };
  const memory = `resident memory per running pod, at ${count(running)} pods`;
  return [
    {
      sizes,
      rows: [
        { id: "create", name: "create a pod" },
        { id: "bind", name: "bind a pod" },
        { id: "list", name: "first list after binding, per pod", unit: "pods/s" },
        { id: "status-starting", name: "patch a pod's status: starting" },
        { id: "status", name: "patch a pod's status: running" },
        { id: "update", name: "update a pod" },
        { id: "apply", name: "apply a label to a pod" },
        { id: "create-watched", name: `create a pod, ${watchers}` },
        { id: "bind-watched", name: `bind a pod, ${watchers}` },
        { id: "lease", name: "update a Lease" },
        { id: "custom-status", name: "apply the status of a custom resource" },
      ],
    },
    {
      sizes,
      without: "deployment-controller",
      rows: [{ id: "deployment", name: "apply a new Deployment" }],
    },
    { sizes, isAudited: true, rows: [{ id: "create-audited", name: "create a pod, with audit" }] },
    scheduling("schedule", "pods"),
    scheduling("replicas", "pods of a Deployment"),
    alone({ id: "memory", name: memory, unit: "kB" }, running, Math.ceil(running / PODS_PER_NODE)),
  ];
}
