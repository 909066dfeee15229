/** The cluster's problems with their remedies, as in `balsa status`, and its counts. */
import { useEffect, useMemo } from "preact/hooks";
import { useLiveList, useNow, useShell } from "../context.ts";
import { findResource } from "../data/discovery.ts";
import { formatAge, toneOf } from "../formats.ts";
import type { LiveList } from "../data/live_list.ts";
import { More } from "../components/more.tsx";
import { Part } from "../components/part.tsx";
import { countOf, Problems, useProblems } from "../components/problems.tsx";
import {
  isWorkload,
  RecentChanges,
  useDeployed,
  Workloads,
} from "../components/recent_changes.tsx";
import { Requests } from "../components/requests.tsx";
import { type PodScope, UNHEALTHY_PODS, usePodScope } from "../pod_scope.ts";
import { linkTo, ownNamespaceOf } from "../route.ts";
import { countSimulated, statesOf } from "../suspects.ts";
import { filterMessage } from "../../../../api/workload_problems.ts";

const MAX_WARNINGS = 10;

export function OverviewPage() {
  const scope = usePodScope(useShell().namespace);
  return (
    <section class="overview">
      <h1>Overview</h1>
      {scope === null ? <p role="status">Checking…</p> : <Overview {...scope} />}
    </section>
  );
}

function Overview({ hasAllPods, podCount }: PodScope) {
  const { at, namespace, resources, user } = useShell();
  const [podResource, nodeResource, eventResource] = ["pods", "nodes", "events"]
    .map((name) => findResource(resources, name)!);
  const pods = useLiveList(podResource, namespace, {
    fieldSelector: hasAllPods ? "" : UNHEALTHY_PODS,
    isSized: hasAllPods,
    withWorkloads: true,
    withObjects: true,
  })!;
  const nodes = useLiveList(nodeResource, "", { isSized: true })!;
  const warnings = useLiveList(eventResource, namespace, { fieldSelector: "type=Warning" });
  const deployed = useDeployed();
  const workloads = deployed.filter(isWorkload);
  const own = [{ resource: podResource, list: pods }, { resource: nodeResource, list: nodes }];
  const followed = [...own, ...workloads];
  const check = useProblems(followed, nodes);
  useEffect(() => {
    const own = ownNamespaceOf(user);
    if (own && pods.needsNamespace) {
      location.replace(linkTo("overview", [], { at, namespace: own }));
    }
  }, [pods.needsNamespace]);
  // Many users may not list nodes.
  const hasNodes = nodes.columns.length > 0 || nodes.problem === null;
  const isChecked = check.isDone && followed.every(({ list }) => list.hasSettled);
  const lost = pods.problem ?? (hasNodes ? nodes.problem : null);
  const hasProblems = countOf(check) > 0;
  const isClear = isChecked && !lost && !hasProblems;
  const allocatable = hasAllPods && nodes.isSized && nodes.isComplete
    ? nodes.view.shown.map(({ size }) => size)
    : [];
  return (
    <>
      {lost && <p class="problem" role="status">{lost}</p>}
      <Simulated nodes={nodes} />
      <div class="counts">
        <Part name="The counts">
          <Counts title="Nodes" id="nodes" list={nodes} />
          <Counts title="Pods" id="pods" list={pods} total={hasAllPods ? undefined : podCount} />
          <Workloads deployed={deployed} />
          <Requests {...{ allocatable, pods }} />
        </Part>
      </div>
      {(!lost || hasProblems) && (
        <h2>
          Problems {hasProblems && !isChecked && <small>Still checking; there may be more.</small>}
        </h2>
      )}
      {!lost && !isChecked && !hasProblems && <p role="status">Checking…</p>}
      {isClear && <p class="good">No {hasNodes && "node or "}pod needs attention.</p>}
      <Part name="The problems">
        <Problems check={check} />
      </Part>
      <Part name="The changes">
        <RecentChanges deployed={deployed} />
      </Part>
      <Part name="The warnings">
        <Warnings list={warnings} />
      </Part>
    </>
  );
}

function Simulated({ nodes }: { readonly nodes: LiveList }) {
  const count = useMemo(() => countSimulated(nodes), [nodes.view.shown, nodes.version]);
  if (count === 0) return null;
  const [are, their] = count === 1 ? ["is", "its"] : ["are", "their"];
  return (
    <p>
      <b>{count} of {nodes.view.size} nodes {are} simulated:</b> {their}{" "}
      pods become Running, but no container runs.
    </p>
  );
}

interface CountsProps {
  readonly title: string;
  readonly id: string;
  readonly list: LiveList;
  /** The number of all pods, if the list omits those that are healthy or have succeeded. */
  readonly total?: number;
}

function Counts({ id, list, title, total }: CountsProps) {
  const states = useMemo(() => statesOf(list), [list.view.shown, list.version]);
  const { at, namespace } = useShell();
  if (list.columns.length === 0) return null;
  // The list has only some of the running pods, so these are counted with the omitted ones.
  const shown = states.filter(([status]) => total === undefined || status !== "Running");
  const shownCount = shown.reduce((sum, [, rows]) => sum + rows.length, 0);
  return (
    <article>
      <h2>
        <a href={linkTo("list", [id], { at, namespace })}>{title}</a>{" "}
        <b>{total ?? list.view.size}{list.isComplete ? "" : " …"}</b>
      </h2>
      <ul>
        {total !== undefined && (
          <li>
            <b>{Math.max(0, total - shownCount)}</b> running or completed
          </li>
        )}
        {shown.map(([status, rows]) => (
          <li key={status}>
            <a href={linkTo("list", [id], { at, namespace, filter: status })}>
              <b>{rows.length}</b> <span class={toneOf("Status", status)}>{status}</span>
            </a>
          </li>
        ))}
      </ul>
    </article>
  );
}

/** Equal warnings about several objects share a row. */
function Warnings({ list }: { readonly list: LiveList | null }) {
  const nowMillis = useNow();
  if (list === null || list.view.size === 0) return null;
  const column = (wanted: string) => list.columns.findIndex(({ name }) => name === wanted);
  const [seen, reason, object, message] = ["Last Seen", "Reason", "Object", "Message"].map(column);
  const newest = [...list.view.all()].sort((a, b) => Number(b.cells[seen]) - Number(a.cells[seen]))
    .map(({ cells }) => cells);
  const textOf = (cells: readonly unknown[]) => filterMessage(String(cells[message]));
  const groups = [...Map.groupBy(newest, (cells) => `${cells[reason]} ${textOf(cells)}`)];
  return (
    <section class="warnings">
      <h2>Recent warnings</h2>
      <table>
        <tbody>
          {groups.slice(0, MAX_WARNINGS).map(([key, [cells, ...others]]) => (
            <tr key={key}>
              <td class="age">{formatAge(Number(cells[seen]), nowMillis)}</td>
              <td>{cells[reason]}</td>
              <td class="name">
                {cells[object]} {others.length > 0 && <small>and {others.length} more</small>}
              </td>
              <td>{textOf(cells)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <More count={groups.length - MAX_WARNINGS} noun="earlier warning" />
    </section>
  );
}
