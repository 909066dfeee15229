/** The summary of an object: its conditions, and the containers of a pod. */
import type { KubeObject } from "../../../api/meta.ts";
import { useRules } from "./action_bar.tsx";
import { useNow, useShell } from "./context.ts";
import { formatAge, toneOf } from "./formats.ts";
import { PODS } from "./paths.ts";
import { allows } from "./permissions.ts";
import { linkTo } from "./route.ts";

export interface ContainerLine {
  readonly name: string;
  readonly image: string;
  /** `Running`, or the reason why it waits or has ended. */
  readonly state: string;
  readonly restarts: number;
}

interface ContainerState {
  readonly running?: object;
  readonly waiting?: { readonly reason?: string };
  readonly terminated?: { readonly reason?: string; readonly exitCode: number };
}

interface ContainerStatus {
  readonly name: string;
  readonly restartCount: number;
  readonly state?: ContainerState;
}

type Container = Readonly<Record<"name" | "image", string>>;

/** PURE. All containers of a pod in the order of their start; none for other kinds. */
export function containersOf({ kind, spec, status }: KubeObject): ContainerLine[] {
  if (kind !== "Pod") return [];
  const statuses = new Map<string, ContainerStatus>(
    ["initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses"]
      .flatMap((list) => status?.[list] ?? []).map((one: ContainerStatus) => [one.name, one]),
  );
  const containers: Container[] = ["initContainers", "containers", "ephemeralContainers"]
    .flatMap((list) => spec[list] ?? []);
  return containers.map(({ image, name }) => {
    const { restartCount = 0, state } = statuses.get(name) ?? {};
    return { name, image, state: stateOf(state), restarts: restartCount };
  });
}

function stateOf({ running, terminated, waiting }: ContainerState = {}): string {
  if (running !== undefined) return "Running";
  if (terminated === undefined) return waiting?.reason ?? "Waiting";
  return `${terminated.reason ?? "Ended"} (exit code ${terminated.exitCode})`;
}

interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
  readonly lastTransitionTime?: string | null;
}

export function Summary({ object }: { readonly object: KubeObject }) {
  const conditions: readonly Condition[] = object.status?.conditions ?? [];
  const containers = containersOf(object);
  const [{ at }, nowMillis] = [useShell(), useNow()];
  const { namespace = "", name = "" } = object.metadata;
  const hasLogs = allows(useRules(namespace), {
    verb: "get",
    resource: PODS,
    subresource: "log",
    name,
  });
  return (
    <>
      {object.kind === "Node" && (
        <p>
          {object.spec?.unschedulable && <span class="waiting">Cordoned: takes no new pods.</span>}
          <a href={linkTo("list", ["pods"], { at, filter: name })}>Its pods</a>
        </p>
      )}
      {containers.length > 0 && (
        <table aria-label="Containers">
          <tbody>
            {containers.map(({ image, name: container, restarts, state }) => (
              <tr key={container}>
                <td>
                  {hasLogs
                    ? <a href={linkTo("logs", [namespace, name], { container })}>{container}</a>
                    : container}
                </td>
                <td class={toneOf("Status", state)}>{state}</td>
                <td>{restarts === 0 ? "" : `${restarts} restarts`}</td>
                <td>{image}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {Array.isArray(conditions) && conditions.length > 0 && (
        <table aria-label="Conditions">
          <tbody>
            {conditions.map(({ lastTransitionTime, message, reason, status, type }) => (
              <tr key={type}>
                <td>{type}</td>
                <td>{status}</td>
                <td class="age">{formatAge(Date.parse(lastTransitionTime ?? ""), nowMillis)}</td>
                <td>{[reason, message].filter(Boolean).join(": ")}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </>
  );
}
