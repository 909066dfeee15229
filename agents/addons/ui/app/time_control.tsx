/** Shows an earlier state of the cluster: a slider over the revisions of the store or a recording. */
import { useEffect, useState } from "preact/hooks";
import { useShell } from "./context.ts";
import { type Mark, readMarks } from "./history_marks.ts";
import { describeProblem, exactly } from "./live_list.ts";
import { listPath, PODS } from "./paths.ts";
import { linkTo, type Route } from "./route.ts";
import { RequestProblem, type Session } from "./session.ts";

const LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";

interface Range {
  readonly oldest: number;
  readonly newest: number;
  /** The path of the list that shows which revisions are retained; absent for a recording. */
  readonly probe?: string;
}

export function TimeControl({ route }: { readonly route: Route }) {
  const { announce, at, atMillis, local: { recording }, namespace, session } = useShell();
  const probes = [LEASES, listPath(PODS, namespace)];
  const [range, setRange] = useState<Range | null>(recording ?? null);
  useEffect(() => {
    if (at !== "" && range === null) retained(session, probes).then(setRange, () => {});
  }, [at]);
  const show = (revision: string) => {
    const { at: _, ...query } = route.query;
    location.replace(
      linkTo(route.page, route.parts, revision === "" ? query : { ...query, at: revision }),
    );
  };
  const open = async () => {
    try {
      const found = await retained(session, probes);
      setRange(found);
      show(String(found.newest));
    } catch (error) {
      announce(describeProblem(error));
    }
  };
  /** The store discards revisions while the slider is open. */
  const move = async (revision: string) => {
    if (!range?.probe || await isRetained(session, range.probe, Number(revision))) {
      return show(revision);
    }
    const found = await retained(session, probes);
    setRange(found);
    show(String(found.oldest));
    announce(`The store has discarded revision ${revision}; this is the oldest one now.`);
  };
  const go = (revision: string) =>
    move(revision).catch((error) => announce(describeProblem(error)));
  if (at === "") {
    return <button type="button" class="history" onClick={open}>History</button>;
  }
  return (
    <div class="history" role="group" aria-label="History">
      <input
        type="range"
        aria-label="Revision"
        list="marks"
        min={range?.oldest ?? at}
        max={range?.newest ?? at}
        value={at}
        onChange={({ currentTarget }) => go(currentTarget.value)}
      />
      {range?.probe && <Marks {...{ go, range }} />}
      <output>
        {recording && `${recording.file}, `}revision {at}
        {atMillis !== null && `, ${timeText(atMillis)}`}
      </output>
      {!recording && <button type="button" onClick={() => show("")}>Now</button>}
    </div>
  );
}

/** The ticks of the slider, and the same changes by name. */
function Marks({ go, range }: { readonly go: (revision: string) => void; readonly range: Range }) {
  const { at, namespace, session } = useShell();
  const [marks, setMarks] = useState<readonly Mark[]>([]);
  useEffect(() => {
    let isCurrent = true;
    void readMarks(session, namespace, range).then((found) => isCurrent && setMarks(found));
    return () => void (isCurrent = false);
  }, [range, namespace]);
  if (marks.length === 0) return null;
  return (
    <>
      <datalist id="marks">
        {marks.map(({ revision }) => <option key={revision} value={revision} />)}
      </datalist>
      <select
        aria-label="Change"
        value={marks.some(({ revision }) => `${revision}` === at) ? at : ""}
        onChange={({ currentTarget }) => go(currentTarget.value)}
      >
        <option value="" disabled>go to a change</option>
        {marks.map(({ atMillis, revision, text }) => (
          <option key={revision} value={revision}>
            {atMillis ? timeText(atMillis) : ""} {text}
          </option>
        ))}
      </select>
    </>
  );
}

/**
 * Finds the oldest revision by bisection, as the API does not name it.
 *
 * @param probes paths of lists; the first that the user may read is used. It has to change often:
 *   a server's cache serves an unchanged resource also at discarded revisions
 */
async function retained(session: Session, [probe, ...others]: readonly string[]): Promise<Range> {
  const { metadata } = await session.json(`${probe}?limit=1`)
    .catch((error) => others.length > 0 ? {} : Promise.reject(error));
  if (metadata === undefined) return await retained(session, others);
  const newest = Number(metadata.resourceVersion);
  let [gone, kept] = [0, newest];
  while (kept - gone > 1) {
    const middle = Math.floor((gone + kept) / 2);
    if (await isRetained(session, probe, middle)) kept = middle;
    else gone = middle;
  }
  return { oldest: kept, newest, probe };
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
  const { items } = await session.json(`${LEASES}?${new URLSearchParams(exactly(at))}`);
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
