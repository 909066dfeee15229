/** The pods that wait for a node, by workload and cause, and a map of all nodes. */
import { useEffect, useState } from "preact/hooks";
import type { KubeObject } from "../../../../api/meta.ts";
import { formatWorkload, pendingCause, workloadNameOf } from "../../../../api/workload_problems.ts";
import { useRules } from "../components/action_bar.tsx";
import { useLiveList, useNow, usePaced, useShell } from "../context.ts";
import { findResource } from "../data/discovery.ts";
import { formatAge } from "../formats.ts";
import { HeatMap } from "../components/heat_map.tsx";
import { describeProblem, exactly, type LiveList } from "../data/live_list.ts";
import { Part } from "../components/part.tsx";
import { listPath, PODS } from "../data/paths.ts";
import { allows, NODES } from "../data/permissions.ts";
import { traitsIn } from "../components/problems.tsx";
import { linkTo } from "../route.ts";
import type { Session } from "../data/session.ts";

const MAX_WAITING = 500;

export function SchedulerPage() {
  const { namespace, resources } = useShell();
  const [podResource, nodeResource] = ["pods", "nodes"].map((id) => findResource(resources, id));
  const hasNodes = allows(useRules(""), { verb: "list", resource: NODES });
  const waiting = useLiveList(podResource, namespace, { fieldSelector: "spec.nodeName=" });
  const pods = useLiveList(hasNodes ? podResource : undefined, "");
  const nodes = useLiveList(hasNodes ? nodeResource : undefined, "", { isSized: true });
  // Changes when a pod gets a node or is deleted, and with the state of nodes.
  const counts = `${pods?.view.size} ${waiting?.view.size}`;
  const isComplete = nodes?.isComplete && pods?.isComplete;
  const version = usePaced(isComplete ? `${counts} ${statesOf(nodes)} ${!nodes.problem}` : "");
  const lost = [waiting, pods, nodes].find((list) => list?.problem && list.columns.length > 0);
  const queued = usePaced(`${waiting?.version} ${lost === undefined}`);
  return (
    <section class="scheduler">
      <header class="bar">
        <h1>Scheduler</h1>
      </header>
      {lost && <p class="problem" role="status">{lost.problem}</p>}
      <Part name="The waiting pods">
        <Queue version={queued} total={waiting?.view.size ?? 0} nodes={nodes} />
      </Part>
      {hasNodes && (
        <Part name="The map">
          <HeatMap version={version} />
        </Part>
      )}
    </section>
  );
}

function statesOf(nodes: LiveList | null): string {
  const at = nodes?.columns.findIndex(({ name }) => name === "Status") ?? -1;
  return [...nodes?.view.all() ?? []].map(({ cells }) => cells[at]).join();
}

interface QueueProps {
  /** Changes with the set of waiting pods. */
  readonly version: unknown;
  readonly total: number;
  /** Null if the user may not list them. */
  readonly nodes: LiveList | null;
}

function Queue({ nodes, total, version }: QueueProps) {
  const { at, namespace, session } = useShell();
  const nowMillis = useNow();
  const [queue, setQueue] = useState<readonly KubeObject[] | null>(null);
  const [problem, setProblem] = useState<string | null>(null);
  useEffect(() => {
    // The page reports a lost connection.
    waitingPods(session, namespace, at).then((found) => {
      setQueue(found);
      setProblem(null);
    }, (error) => setProblem(error instanceof TypeError ? null : describeProblem(error)));
  }, [version, at, namespace]);
  const traits = nodes?.isComplete ? traitsIn(nodes) : [];
  const all = (queue ?? []).map((pod) => ({
    ...pod.metadata,
    workload: workloadNameOf(pod.metadata),
    reason: reasonOf(pod, traits),
  }));
  const groups = [...Map.groupBy(all, (it) => `${formatWorkload(it.workload)} ${it.reason}`)]
    .sort(([, a], [, b]) => b.length - a.length);
  const isCut = all.length === MAX_WAITING && total > MAX_WAITING;
  return (
    <section>
      <h2>
        Waiting pods <b>{isCut ? `first ${MAX_WAITING} of ${total}` : queue?.length}</b>
      </h2>
      {problem && <p class="problem" role="status">{problem}</p>}
      {queue?.length === 0 && <p>Every pod has a node.</p>}
      <table>
        <tbody>
          {groups.map(
            ([key, { 0: { creationTimestamp, name = "", reason, workload }, length }]) => {
              const pod = [workload.namespace, name];
              return (
                <tr key={key}>
                  <td>
                    <a href={nodes ? linkTo("explain", pod) : linkTo("object", ["pods", ...pod])}>
                      {workload.namespace}/{workload.name}
                    </a>{" "}
                    <small>{workload.kind}</small>
                  </td>
                  <td class="number">{length} {length === 1 ? "pod" : "pods"}</td>
                  <td class="age">{formatAge(Date.parse(creationTimestamp ?? ""), nowMillis)}</td>
                  <td>{reason}</td>
                </tr>
              );
            },
          )}
        </tbody>
      </table>
    </section>
  );
}

function reasonOf(pod: KubeObject, nodes: Parameters<typeof pendingCause>[1]): string {
  const gates = (pod.spec.schedulingGates ?? []).map(({ name }: { name: string }) => name);
  if (gates.length > 0) return `waits for its scheduling gates: ${gates.join(", ")}`;
  return pendingCause(pod, nodes) || `not yet tried by ${pod.spec.schedulerName}`;
}

async function waitingPods(session: Session, namespace: string, at: string): Promise<KubeObject[]> {
  const query = { fieldSelector: "spec.nodeName=", limit: `${MAX_WAITING}`, ...exactly(at) };
  return (await session.json(`${listPath(PODS, namespace)}?${new URLSearchParams(query)}`)).items;
}
