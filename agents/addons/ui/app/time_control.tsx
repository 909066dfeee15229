/** Shows an earlier state of the cluster: a slider over the revisions of the store or a recording. */
import { useEffect, useState } from "preact/hooks";
import { useShell } from "./context.ts";
import { describeProblem, exactly } from "./live_list.ts";
import { linkTo, type Route } from "./route.ts";
import { RequestProblem, type Session } from "./session.ts";

interface Range {
  readonly oldest: number;
  readonly newest: number;
}

export function TimeControl({ route }: { readonly route: Route }) {
  const { announce, at, atMillis, local: { recording }, namespace, session } = useShell();
  const probe = `/api/v1/namespaces/${encodeURIComponent(namespace || "kube-system")}/events`;
  const [range, setRange] = useState<Range | null>(recording ?? null);
  useEffect(() => {
    if (at !== "" && range === null) retained(session, probe).then(setRange, () => {});
  }, [at]);
  const show = (revision: string) => {
    const { at: _, ...query } = route.query;
    location.replace(
      linkTo(route.page, route.parts, revision === "" ? query : { ...query, at: revision }),
    );
  };
  const open = async () => {
    try {
      const found = await retained(session, probe);
      setRange(found);
      show(String(found.newest));
    } catch (error) {
      announce(describeProblem(error));
    }
  };
  if (at === "") {
    return <button type="button" class="history" onClick={open}>History</button>;
  }
  return (
    <div class="history" role="group" aria-label="History">
      <input
        type="range"
        aria-label="Revision"
        min={range?.oldest ?? at}
        max={range?.newest ?? at}
        value={at}
        onChange={({ currentTarget }) => show(currentTarget.value)}
      />
      <output>
        {recording && `${recording.file}, `}revision {at}
        {atMillis !== null && `, ${timeText(atMillis)}`}
      </output>
      {!recording && <button type="button" onClick={() => show("")}>Now</button>}
    </div>
  );
}

/**
 * Finds the oldest revision by bisection, as the API does not name it.
 *
 * @param probe the path of a list that the user may read
 */
async function retained(session: Session, probe: string): Promise<Range> {
  const { metadata } = await session.json(`${probe}?limit=1`);
  const newest = Number(metadata.resourceVersion);
  let [gone, kept] = [0, newest];
  while (kept - gone > 1) {
    const middle = Math.floor((gone + kept) / 2);
    if (await isRetained(session, probe, middle)) kept = middle;
    else gone = middle;
  }
  return { oldest: kept, newest };
}

async function isRetained(session: Session, probe: string, revision: number): Promise<boolean> {
  try {
    await session.json(
      `${probe}?${new URLSearchParams({ limit: "1", ...exactly(`${revision}`) })}`,
    );
    return true;
  } catch (error) {
    if (error instanceof RequestProblem && error.code === 410) return false;
    throw error;
  }
}

/** The leader of the controllers renews its lease every few seconds, so the lease holds the time. */
async function timeOf(session: Session, at: string): Promise<number | null> {
  const path = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";
  const { items } = await session.json(`${path}?${new URLSearchParams(exactly(at))}`);
  const times: string[] = items.map((one: { spec?: { renewTime?: string } }) =>
    one.spec?.renewTime ?? ""
  );
  return Date.parse(times.sort().at(-1) ?? "") || null;
}

/** The time of a revision; null for the present, or if it is not known. */
export function useTimeOf(session: Session, at: string): number | null {
  const [millis, setMillis] = useState<number | null>(null);
  useEffect(() => {
    let isCurrent = true;
    if (at === "") return;
    void timeOf(session, at).catch(() => null).then((found) => isCurrent && setMillis(found));
    return () => void (isCurrent = false);
  }, [at]);
  return at === "" ? null : millis;
}

function timeText(millis: number): string {
  const time = new Date(millis);
  const isToday = time.toDateString() === new Date().toDateString();
  return isToday ? time.toLocaleTimeString() : time.toLocaleString();
}
