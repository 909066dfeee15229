/** The number of pods, without a list of them. */
import { useEffect, useState } from "preact/hooks";
import { useShell } from "./context.ts";
import { exactly } from "./data/live_list.ts";
import { listPath, PODS } from "./data/paths.ts";
import { whileVisible } from "./data/while_visible.ts";

/**
 * @param namespace "" = all
 * @returns null until the server has responded; 0 if it has failed to count them
 */
export function usePodCount(namespace: string): number | null {
  const { at, session } = useShell();
  const query = new URLSearchParams({ limit: "1", ...exactly(at) });
  const key = `${namespace} ${at}`;
  const [found, setFound] = useState({ key: "", count: 0 });
  useEffect(() => {
    const run = new AbortController();
    let count = 0;
    void whileVisible(run.signal, async () => {
      try {
        const { items, metadata } = await session.json(`${listPath(PODS, namespace)}?${query}`);
        count = items.length + (metadata.remainingItemCount ?? 0);
      } catch {
        // The last count stays, and the page's list of pods reports the error.
      }
      if (!run.signal.aborted) setFound({ key, count });
    });
    return () => run.abort();
  }, [key]);
  return found.key === key ? found.count : null;
}
