/**
 * Claim: Balsa needs less CPU time than kube-apiserver with etcd for the requests of real clients.
 * The load is the Go program in `bench/harness/client_go`.
 */
import { boolean, file, integer } from "../../store/base/flags/flag_types.ts";
import { testKubernetes } from "../../tests/system/peer_kubernetes.ts";
import { benchGroups } from "../harness/client_go/load.ts";
import type { Group, Sizes } from "../harness/client_go/rows.ts";
import { JSON_FLAG, onlyFlag, readFlags } from "../harness/flags.ts";
import { reportResult } from "../harness/result.ts";

interface ClientScale extends Sizes {
  /** Pods of the rows that schedule, on half as many nodes. */
  readonly scheduled: number;
  /** Pods of the row that measures memory. */
  readonly running: number;
}

const FULL: ClientScale = {
  warmUp: 1_000,
  requests: 2_000,
  halfLoad: 500,
  oneClient: 200,
  nodes: 100,
  scheduled: 10_000,
  running: 20_000,
};
/** Small enough for a test. */
const QUICK: ClientScale = {
  warmUp: 4,
  requests: 12,
  halfLoad: 2,
  oneClient: 2,
  nodes: 3,
  scheduled: 12,
  running: 12,
};

/** As in rows.go. */
const INFORMERS = 10;
const PODS_PER_NODE = 100;

function groupsOf({ scheduled, running, ...sizes }: ClientScale): readonly Group[] {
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
        { id: "route-create", name: "create a custom object with validation rules" },
        { id: "route-patch", name: "merge patch of that object's status" },
        { id: "route-update", name: "update that object's status" },
        { id: "route-apply", name: "apply that object with one change" },
        { id: "route-unchanged", name: "apply that object unchanged" },
        { id: "route-list", name: "first list of those objects, per object", unit: "objects/s" },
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

if (import.meta.main) {
  const rows = groupsOf(FULL).flatMap(({ rows }) => rows);
  const size = (name: keyof ClientScale, help: string) =>
    [integer(1), String(FULL[name]), help] as const;
  const values = readFlags("clients", {
    "only": onlyFlag(rows),
    "samples": [integer(1), "1", "times that each row is measured; the median counts"],
    "warm-up": size("warmUp", "requests of each row before the measurement"),
    "requests": size("requests", "requests of each row at the maximum load"),
    "half-load": size(
      "halfLoad",
      "requests of each row at half of that rate, and at half of the peer's",
    ),
    "one-client": size("oneClient", "requests of each row that are sent one at a time"),
    "nodes": size("nodes", "nodes that pods are bound to, each with a watcher"),
    "scheduled": size("scheduled", "pods of the rows that schedule, on half as many nodes"),
    "running": size("running", "pods of the row that measures memory"),
    "quick": [boolean, "false", "use the smallest sizes instead, which show that the bench works"],
    "json": JSON_FLAG,
    "kube-apiserver": [file, "", "program of the peer (default: the tests')"],
    "etcd": [file, "", "program of the peer's store (default: the tests' etcd 3.5)"],
    "alone": [boolean, "false", "measure no peer"],
  }, rows);
  const { warmUp, requests, halfLoad, oneClient, nodes, scheduled, running } = values;
  const scale = { warmUp, requests, halfLoad, oneClient, nodes, scheduled, running };
  const items = await benchGroups(groupsOf(values.quick ? QUICK : scale), {
    isQuick: values.quick,
    samples: values.samples,
    only: values.only,
    peer: values.alone
      ? undefined
      : testKubernetes(values.kubeApiserver ?? undefined, values.etcd ?? undefined),
  });
  await reportResult(values.json, items);
}
