/** The pods that wait for a node, with the scheduler's reason, and a heat map of all nodes. */
import { useEffect, useState } from "preact/hooks";
import { useLiveList, useNow, usePaced, useShell } from "./context.ts";
import { findResource } from "./discovery.ts";
import { formatAge } from "./formats.ts";
import { HeatMap } from "./heat_map.tsx";
import { describeProblem, exactly, type LiveList } from "./live_list.ts";
import { linkTo } from "./route.ts";
import type { Session } from "./session.ts";

const MAX_WAITING = 200;

interface WaitingPod {
  readonly namespace: string;
  readonly name: string;
  readonly created: number;
  readonly reason: string;
}

export function SchedulerPage() {
  const { resources } = useShell();
  const waiting = useLiveList(findResource(resources, "pods"), "", {
    fieldSelector: "spec.nodeName=",
  });
  const pods = useLiveList(findResource(resources, "pods"), "");
  const nodes = useLiveList(findResource(resources, "nodes"), "");
  // Changes when a pod gets a node or is deleted, and with the state of nodes.
  const placed = (pods?.view.size ?? 0) - (waiting?.view.size ?? 0);
  const isComplete = nodes?.isComplete && pods?.isComplete;
  const version = usePaced(isComplete ? `${placed} ${statesOf(nodes)} ${!nodes.problem}` : "");
  const lost = [waiting, pods, nodes].find((list) => list?.problem && list.columns.length > 0);
  return (
    <section class="scheduler">
      {lost && <p class="problem" role="status">{lost.problem}</p>}
      <Queue version={usePaced(`${waiting?.version} ${lost === undefined}`)} />
      <HeatMap version={version} />
      <p>
        <a href={linkTo("compare")}>Compare scheduler configurations</a>{" "}
        on the pods of this cluster.
      </p>
    </section>
  );
}

function statesOf(nodes: LiveList | null): string {
  const at = nodes?.columns.findIndex(({ name }) => name === "Status") ?? -1;
  return [...nodes?.view.all() ?? []].map(({ cells }) => cells[at]).join();
}

/** @param version changes with the set of waiting pods */
function Queue({ version }: { readonly version: unknown }) {
  const { at, session } = useShell();
  const nowMillis = useNow();
  const [queue, setQueue] = useState<readonly WaitingPod[] | null>(null);
  const [problem, setProblem] = useState<string | null>(null);
  useEffect(() => {
    // The page reports a lost connection.
    waitingPods(session, at).then((found) => {
      setQueue(found);
      setProblem(null);
    }, (error) => setProblem(error instanceof TypeError ? null : describeProblem(error)));
  }, [version, at]);
  return (
    <section>
      <h1>
        Waiting pods <b>{queue?.length}</b>
      </h1>
      {problem && <p class="problem" role="status">{problem}</p>}
      {queue?.length === 0 && <p>Every pod has a node.</p>}
      <table>
        <tbody>
          {queue?.map(({ created, name, namespace, reason }) => (
            <tr key={`${namespace}/${name}`}>
              <td>
                <a href={linkTo("explain", [namespace, name])}>{namespace}/{name}</a>
              </td>
              <td class="age">{formatAge(created, nowMillis)}</td>
              <td>{reason}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

interface Condition {
  readonly type: string;
  readonly message?: string;
}

async function waitingPods(session: Session, at: string): Promise<readonly WaitingPod[]> {
  const query = { fieldSelector: "spec.nodeName=", limit: `${MAX_WAITING}`, ...exactly(at) };
  const { items } = await session.json(`/api/v1/pods?${new URLSearchParams(query)}`);
  // deno-lint-ignore no-explicit-any
  return items.map(({ metadata, spec, status }: any) => {
    const conditions: readonly Condition[] = status.conditions ?? [];
    const scheduled = conditions.find(({ type }) => type === "PodScheduled");
    const gates = (spec.schedulingGates ?? []).map(({ name }: { name: string }) => name);
    return {
      namespace: metadata.namespace,
      name: metadata.name,
      created: Date.parse(metadata.creationTimestamp),
      reason: gates.length > 0
        ? `waits for its scheduling gates: ${gates.join(", ")}`
        : scheduled?.message ?? `not yet tried by ${spec.schedulerName}`,
    };
  });
}
