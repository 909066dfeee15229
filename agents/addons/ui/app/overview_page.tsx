/** The cluster's problems with their remedies, as in `balsa status`, and its counts. */
import { useEffect, useMemo, useState } from "preact/hooks";
import type { KubeObject } from "../../../api/meta.ts";
import { isReady, nodeProblem, podProblem, type Problem } from "../../../api/diagnose.ts";
import { useLiveList, useNow, useShell } from "./context.ts";
import { type ApiResource, findResource } from "./discovery.ts";
import { formatAge, toneOf } from "./formats.ts";
import { describeProblem, exactly, type LiveList } from "./live_list.ts";
import { listPath } from "./paths.ts";
import { RecentChanges, useDeployed, Workloads } from "./recent_changes.tsx";
import { linkTo } from "./route.ts";
import type { Row } from "./rows.ts";

/** More objects with the same problem are only counted. */
const MAX_PROBLEMS = 8;

export function OverviewPage() {
  const { at, namespace, resources, user } = useShell();
  const [podResource, nodeResource, eventResource] = ["pods", "nodes", "events"]
    .map((name) => findResource(resources, name)!);
  const pods = useLiveList(podResource, namespace);
  const nodes = useLiveList(nodeResource, "");
  const warnings = useLiveList(eventResource, namespace, { fieldSelector: "type=Warning" });
  const deployed = useDeployed();
  const nowMillis = useNow();
  const [podStates, nodeStates] = [useStates(pods), useStates(nodes)];
  const checks = [
    useProblems(nodeResource, nodeStates, (node) => isReady(node) ? [] : [nodeProblem(node)]),
    useProblems(podResource, podStates, podProblem),
  ];
  const problems = checks.flatMap((check) => check.problems);
  useEffect(() => {
    // A service account often has permissions only in its own namespace.
    const [, own] = /^system:serviceaccount:([^:]+):/.exec(user) ?? [];
    if (own && pods?.needsNamespace) {
      location.replace(linkTo("overview", [], { at, namespace: own }));
    }
  }, [pods?.needsNamespace]);
  // Many users may not list nodes.
  const hasNodes = nodes !== null && (nodes.columns.length > 0 || nodes.problem === null);
  const isLoaded = pods?.isComplete && (!hasNodes || nodes.isComplete);
  const lost = pods?.problem ?? (hasNodes ? nodes.problem : null);
  const isClear = isLoaded && !lost && problems.length === 0 &&
    checks.every(({ isDone }) => isDone);
  return (
    <section class="overview">
      {lost && <p class="problem" role="status">{lost}</p>}
      <div class="counts">
        <Counts title="Nodes" id="nodes" list={nodes} states={nodeStates} />
        <Counts title="Pods" id="pods" list={pods} states={podStates} />
        <Workloads deployed={deployed} />
      </div>
      {(!lost || problems.length > 0) && <h2>Problems</h2>}
      {isClear && <p>No {hasNodes && "node or "}pod needs attention.</p>}
      <ul class="problems">
        {problems.map(({ advice, what, link, since }) => (
          <li key={what}>
            <a href={link}>{what}</a> <time>{formatAge(since, nowMillis)}</time>
            <code>{advice}</code>
          </li>
        ))}
      </ul>
      <RecentChanges deployed={deployed} />
      <Warnings list={warnings} />
    </section>
  );
}

/** Rows by their status, the most frequent one first. */
type States = readonly (readonly [status: string, rows: readonly Row[]])[];

function useStates(list: LiveList | null): States {
  return useMemo(() => {
    if (list === null) return [];
    const at = list.columns.findIndex(({ name }) => name === "Status");
    return [...Map.groupBy(list.view.shown, ({ cells }) => String(cells[at]))]
      .sort(([, a], [, b]) => b.length - a.length);
  }, [list?.view.shown, list?.version]);
}

interface CountsProps {
  readonly title: string;
  readonly id: string;
  readonly list: LiveList | null;
  readonly states: States;
}

function Counts({ id, list, states, title }: CountsProps) {
  const { at, namespace } = useShell();
  if (list === null || list.columns.length === 0) return null;
  return (
    <article>
      <h2>
        <a href={linkTo("list", [id], { at, namespace })}>{title}</a> <b>{list.view.size}</b>
      </h2>
      <ul>
        {states.map(([status, rows]) => (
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

interface FoundProblem extends Problem {
  readonly link: string;
  readonly since: number;
}

interface Check {
  readonly problems: readonly FoundProblem[];
  /** True if the rules have run for the current rows. */
  readonly isDone: boolean;
}

/** Reads only the objects whose status shows a problem. */
function useProblems(
  resource: ApiResource,
  states: States,
  problemsOf: (object: KubeObject) => readonly Problem[],
): Check {
  const { at, session } = useShell();
  const [found, setFound] = useState({ key: "", problems: [] as readonly FoundProblem[] });
  const suspects = ["bad", "waiting"].flatMap((tone) =>
    states.filter(([status]) =>
      toneOf("Status", status) === tone && !/^(Terminating|Ready,)/.test(status)
    )
  ).flatMap(([, rows]) => rows);
  const shown = suspects.slice(0, MAX_PROBLEMS);
  const key = shown.map(({ uid, version }) => `${uid} ${version}`).join();
  useEffect(() => {
    let isCurrent = true;
    const read = async ({ created, name, namespace }: Row) => {
      const query = new URLSearchParams({ fieldSelector: `metadata.name=${name}`, ...exactly(at) });
      const { items: [object] } = await session.json(`${listPath(resource, namespace)}?${query}`);
      const link = linkTo("object", [resource.plural, namespace, name]);
      // An object that was deleted meanwhile has no problem any more.
      if (object === undefined) return [];
      return problemsOf(object).map((one) => ({ ...one, link, since: one.sinceMillis ?? created }));
    };
    const unread = ({ name, namespace }: Row, error: unknown) => [{
      what: `${resource.kind} ${name} can't be checked`,
      advice: describeProblem(error),
      link: linkTo("object", [resource.plural, namespace, name]),
      since: NaN,
    }];
    Promise.all(shown.map((row) => read(row).catch((error) => unread(row, error))))
      .then((all) => isCurrent && setFound({ key, problems: all.flat() }));
    return () => void (isCurrent = false);
  }, [key, at]);
  const rest = suspects.length - shown.length;
  const isDone = found.key === key;
  if (rest === 0) return { problems: found.problems, isDone };
  const advice = `kubectl get ${resource.plural}${resource.isNamespaced ? " -A" : ""}`;
  const more = { what: `${rest} more ${resource.plural}`, advice, since: NaN };
  const link = linkTo("list", [resource.plural], { at });
  return { problems: [...found.problems, { ...more, link }], isDone };
}

function Warnings({ list }: { readonly list: LiveList | null }) {
  const nowMillis = useNow();
  if (list === null || list.view.size === 0) return null;
  const column = (wanted: string) => list.columns.findIndex(({ name }) => name === wanted);
  const [seen, reason, object, message] = ["Last Seen", "Reason", "Object", "Message"].map(column);
  const newest = [...list.view.all()].sort((a, b) => Number(b.cells[seen]) - Number(a.cells[seen]))
    .slice(0, 20);
  return (
    <section>
      <h2>Recent warnings</h2>
      <table>
        <tbody>
          {newest.map(({ cells, uid }) => (
            <tr key={uid}>
              <td class="age">{formatAge(Number(cells[seen]), nowMillis)}</td>
              <td>{cells[reason]}</td>
              <td>{cells[object]}</td>
              <td>{cells[message]}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
