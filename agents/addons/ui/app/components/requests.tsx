/** The requests of the pods on some nodes, as shares of what these nodes can allocate. */
import type { LiveList } from "../data/live_list.ts";
import type { Amounts } from "../rows.ts";
import { formatBytes, formatCores } from "../usage_cells.ts";

const RESOURCES = [
  ["CPU", "cpu", formatCores],
  ["Memory", "memory", formatBytes],
  ["GPUs", "gpu", String],
] as const;

export interface RequestsProps {
  /** A list with sizes. */
  readonly pods: LiveList | null;
  readonly allocatable: readonly (Amounts | undefined)[];
}

export function Requests({ allocatable, pods }: RequestsProps) {
  if (!pods?.isSized || !pods.isComplete || !allocatable.some(Boolean)) return null;
  const requested = pods.view.shown.filter(({ isOnNode }) => isOnNode).map(({ size }) => size);
  return (
    <article>
      <h2>Requested</h2>
      {RESOURCES.map(([title, name, format]) => {
        const [some, all] = [requested, allocatable]
          .map((sizes) => sizes.reduce((sum, size) => sum + (size?.[name] ?? 0), 0));
        return all > 0 && (
          <label key={name} class="share">
            {title}
            <span>
              <b>{Math.round(100 * some / all)} %</b> <small>{format(some)} of {format(all)}</small>
            </span>
            <progress value={some} max={all} />
          </label>
        );
      })}
    </article>
  );
}
