/** The scheduling explanation of a pod, as of `balsa explain pod`. */
import { useState } from "preact/hooks";
import type { WorkloadName } from "../../../../api/workload_problems.ts";
import type { ExplainedNode, ExplainedPod } from "../../scheduling/questions.ts";
import { ActionBar } from "../components/action_bar.tsx";
import { More } from "../components/more.tsx";
import { useBackKey, useLiveList, useShell } from "../context.ts";
import { findResource, idOf } from "../data/discovery.ts";
import { formatMoment } from "../formats.ts";
import { linkTo, type Route } from "../route.ts";
import { useNodesVersion, useSchedulerAnswer } from "../scheduler_answer.ts";
import { actionOf, fixOf } from "../scheduling_fixes.ts";

/** More nodes with the same result teach nothing. */
const MAX_NODES = 200;
const MAX_CORDONED = 3;

/** Follows the pod and the nodes. Other pods change too often for that. */
function useExplanation(namespace: string, name: string, prefersBinding: boolean) {
  const { at, resources } = useShell();
  const followed = (id: string) => at === "" ? findResource(resources, id) : undefined;
  const pod = useLiveList(followed("pods"), namespace, { fieldSelector: `metadata.name=${name}` });
  const nodes = useLiveList(followed("nodes"), "", { isSized: true });
  const nodesVersion = useNodesVersion(nodes);
  const [checks, setChecks] = useState(0);
  const lost = pod?.problem ?? nodes?.problem ?? null;
  const isLoaded = [pod, nodes].every((list) => list === null || list.hasSettled);
  const version = `${checks} ${lost === null} ${pod?.view.shown[0]?.version} ${nodesVersion}`;
  const question = { namespace, name, at, prefersBinding };
  const result = useSchedulerAnswer("explain", question, isLoaded ? version : null);
  return { ...result, lost, checkAgain: () => setChecks(checks + 1) };
}

export function ExplainPage({ route }: { readonly route: Route }) {
  const { at } = useShell();
  const [namespace = "", name = ""] = route.parts;
  const prefersBinding = at === "" && route.query.state !== "now";
  const explanation = useExplanation(namespace, name, prefersBinding);
  const { answer: found, checkAgain, isOutdated, lost, millis = 0, problem } = explanation;
  useBackKey(linkTo("object", ["pods", namespace, name]));
  return (
    <section class="explain" aria-busy={found && isOutdated}>
      <h1>
        Scheduling of <a href={linkTo("object", ["pods", namespace, name])}>{namespace}/{name}</a>
      </h1>
      {lost && !problem && (
        <p class="problem" role="status">{found && "This page may be out of date. "}{lost}</p>
      )}
      {!found && !problem && !lost && <p role="status">Checking the nodes…</p>}
      {problem && <p class="problem" role="alert">{problem}</p>}
      {found?.binding && (
        <p>
          At the time of its binding, revision {found.binding}.{" "}
          <a href={linkTo("explain", route.parts, { ...route.query, state: "now" })}>
            Explain the current state
          </a>
        </p>
      )}
      {found && !found.binding && at === "" && (
        <p>
          In the current state of the cluster, as of {formatMoment(millis, Date.now())}.{" "}
          <button type="button" disabled={isOutdated} onClick={checkAgain}>
            {isOutdated ? "Checking again…" : "Check again"}
          </button>
        </p>
      )}
      {found?.staleNote && (
        <p class="waiting">
          <b>{found.staleNote}</b>
        </p>
      )}
      {found && <ul>{found.sentences.map((text) => <li key={text}>{text}</li>)}</ul>}
      {found?.pendingOf && <Cordoned nodes={found.nodes.filter((it) => it.isOnlyCordoned)} />}
      {found && found.relaxations.length > 0 && <Relaxations {...found} />}
      {found && <Scores nodes={found.nodes.filter(({ total }) => total !== null)} />}
      {found && <Rejections nodes={found.nodes.filter(({ total }) => total === null)} />}
    </section>
  );
}

function Cordoned({ nodes }: NodesProps) {
  const resource = findResource(useShell().resources, "nodes")!;
  const shown = nodes.slice(0, MAX_CORDONED).map(({ name }) => (
    <div key={name} class="bar">
      <p>
        It would fit on{" "}
        <a href={linkTo("object", ["nodes", "", name])}>{name}</a>, which is cordoned.
      </p>
      <span>
        <ActionBar
          resource={resource}
          rows={[{ name, namespace: "", isPaused: true }]}
          only="Uncordon"
        />
      </span>
    </div>
  ));
  return (
    <>
      {shown}
      <More count={nodes.length - MAX_CORDONED} noun="further cordoned node" />
    </>
  );
}

function Relaxations({ pendingOf, relaxations: rows, staleNote }: ExplainedPod) {
  return (
    <>
      <h2>What would make it fit</h2>
      <ul>
        {rows.map(({ demand, plugin, remedy }) => (
          <li key={demand}>
            {remedy} <small>{plugin}</small>
            {pendingOf && !staleNote && <FixButton demand={demand} {...pendingOf} />}
          </li>
        ))}
      </ul>
    </>
  );
}

function FixButton({ demand, kind, name, namespace }: WorkloadName & { readonly demand: string }) {
  const resource = findResource(useShell().resources, kind);
  const fix = fixOf(demand, kind);
  if (fix === null && fixOf(demand, "Deployment") !== null) {
    const how = kind === "Job" || kind === "Pod" ? "Create it again" : "Edit its template";
    return (
      <div>
        <small>{kind} {name} can't be changed here. {how} with this change.</small>
      </div>
    );
  }
  if (fix === null || resource === undefined) return null;
  const open = () => location.hash = linkTo("object", [idOf(resource), namespace, name]);
  const rows = [{ name, namespace, isPaused: false }];
  return <ActionBar {...{ resource, rows }} only={actionOf(fix, open)} />;
}

interface NodesProps {
  readonly nodes: readonly ExplainedNode[];
}

function Scores({ nodes }: NodesProps) {
  if (nodes.length === 0) return null;
  const plugins = nodes[0].scores.map(({ plugin }) => plugin);
  return (
    <>
      <h2>
        Scores <b>{nodes.length}</b>
      </h2>
      <div class="wide" role="region" aria-label="Scores" tabIndex={0}>
        <table>
          <thead>
            <tr>
              <th>Node</th>
              <th>Total</th>
              {plugins.map((plugin) => <th key={plugin}>{plugin}</th>)}
            </tr>
          </thead>
          <tbody>
            {nodes.slice(0, MAX_NODES).map(({ name, scores, total }) => (
              <tr key={name}>
                <td>
                  <a href={linkTo("object", ["nodes", "", name])}>{name}</a>
                </td>
                <td>
                  <b>{total}</b>
                </td>
                {scores.map(({ formula, plugin, weighted }) => (
                  <td key={plugin} title={formula}>{weighted}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <More count={nodes.length - MAX_NODES} noun="further node" />
    </>
  );
}

/** Nodes that are rejected for the same reasons share a row. */
function Rejections({ nodes }: NodesProps) {
  if (nodes.length === 0) return null;
  const groups = [...Map.groupBy(nodes, ({ causes }) => causes)]
    .sort(([, a], [, b]) => b.length - a.length);
  return (
    <>
      <h2>
        Rejected nodes <b>{nodes.length}</b>
      </h2>
      <table>
        <tbody>
          {groups.slice(0, MAX_NODES).map(([causes, members]) => (
            <tr key={causes}>
              <td>
                {members.length === 1 ? members[0].name : (
                  <details>
                    <summary>{members.length} nodes</summary>
                    {members.slice(0, MAX_NODES).map(({ name, reasons }) => (
                      <div key={name} title={reasons.join("\n")}>{name}</div>
                    ))}
                    <More count={members.length - MAX_NODES} noun="further node" />
                  </details>
                )}
              </td>
              <td class="lines">
                {members[0].reasons.join("\n")}
                {members.some((it) => `${it.reasons}` !== `${members[0].reasons}`) && (
                  <div>
                    <small>The details are those of {members[0].name}.</small>
                  </div>
                )}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      <More count={groups.length - MAX_NODES} noun="further reason" />
    </>
  );
}
