/** Shows an earlier state of the cluster: a slider over the revisions of the store or a recording. */
import { useEffect, useState } from "preact/hooks";
import { type Shell, useShell } from "../context.ts";
import { currentFork } from "../data/forks.ts";
import { formatMoment } from "../formats.ts";
import { type Mark, readMarks } from "../history_marks.ts";
import {
  type HistoryClock,
  isRetained,
  LEASES,
  nextTimeOf,
  type Range,
  retained,
  revisionAt,
  timeOf,
} from "../data/history_range.ts";
import { describeProblem } from "../data/live_list.ts";
import { listPath, PODS } from "../data/paths.ts";
import { linkTo, namespaceOf, ownNamespaceOf, type Route } from "../route.ts";

const RECENT_MILLIS = 30 * 60_000;
const MAX_MARKS = 50;

export function clockOf(
  { forks, session, user }: Pick<Shell, "forks" | "session" | "user">,
  route: Route,
): HistoryClock {
  const fork = currentFork(forks);
  // The user of a fork may read all namespaces.
  if (fork) return { session, namespace: "", startMillis: Date.parse(fork.createdAt) };
  return { session, namespace: namespaceOf(route) || ownNamespaceOf(user) };
}

export function TimeControl({ route }: { readonly route: Route }) {
  const shell = useShell();
  const { announce, at, atMillis, local: { recording }, session } = shell;
  const clock = clockOf(shell, route);
  const [range, setRange] = useState<Range | null>(recording ?? null);
  useEffect(() => {
    if (at !== "" && range === null) readRange().catch(() => {});
  }, [at]);
  const show = (revision: string, millis = 0) => {
    const { at: _at, time: _time, ...query } = route.query;
    const place = { at: revision, ...millis ? { time: `${millis}` } : {} };
    location.replace(
      linkTo(route.page, route.parts, revision === "" ? query : { ...query, ...place }),
    );
  };
  const readRange = async () => {
    const found = recording ?? await retained(session, [LEASES, listPath(PODS, clock.namespace)]);
    setRange(found);
    return found;
  };
  const open = async () => {
    try {
      show(String((await readRange()).newest));
    } catch (error) {
      announce(describeProblem(error));
    }
  };
  /** The store discards revisions while the slider is open. */
  const move = async (revision: string, millis?: number) => {
    if (!range?.probe || await isRetained(session, range.probe, Number(revision))) {
      return show(revision, millis);
    }
    show(String((await readRange()).oldest));
    announce(`The store has discarded revision ${revision}; this is the oldest one now.`);
  };
  const go = (revision: string, millis?: number) =>
    move(revision, millis).catch((error) => announce(describeProblem(error)));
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
      {range?.probe && <Marks {...{ go, range }} namespace={namespaceOf(route)} />}
      {range && atMillis !== null && <TimeChoice {...{ clock, go, readRange }} millis={atMillis} />}
      <output>
        {recording && `${recording.file}, `}revision {at}
        {atMillis !== null && ", "}
        {atMillis !== null &&
          (recording || route.query.time
            ? timeText(atMillis)
            : <TimeSpan key={`${at} ${atMillis}`} {...{ clock, range }} millis={atMillis} />)}
      </output>
      {!recording && <button type="button" onClick={() => show("")}>Now</button>}
    </div>
  );
}

interface SpanProps {
  readonly clock: HistoryClock;
  readonly millis: number;
  readonly range: Range | null;
}

/** Revisions have no time of their own, only that of the renewals before and after them. */
function TimeSpan({ clock, millis, range }: SpanProps) {
  const { at } = useShell();
  const [end, setEnd] = useState<number | null>(null);
  useEffect(() => {
    if (range !== null) nextTimeOf(clock, range, Number(at), millis).then(setEnd, () => {});
  }, [range]);
  return <>{timeText(millis)} {end === null ? "or later" : `to ${formatMoment(end, millis)}`}</>;
}

interface ChoiceProps {
  readonly go: (revision: string, millis?: number) => void;
  readonly range: Range;
}

interface TimeProps extends Pick<ChoiceProps, "go"> {
  readonly clock: HistoryClock;
  readonly millis: number;
  /** The history grows while it is open. */
  readonly readRange: () => Promise<Range>;
}

/** Revisions are not evenly spread over a day, so the slider alone does not find a time. */
function TimeChoice({ clock, go, millis, readRange }: TimeProps) {
  const { announce } = useShell();
  const local = new Date(millis - new Date(millis).getTimezoneOffset() * 60_000);
  const shown = local.toISOString().slice(0, "2026-01-01T00:00".length);
  const choose = async (form: HTMLFormElement) => {
    const wanted = Date.parse(String(new FormData(form).get("time")));
    const range = await readRange();
    const { revision, startMillis } = await revisionAt(clock, range, wanted);
    if (startMillis !== null) {
      announce(`The history begins at ${timeText(startMillis)}; this is its oldest state.`);
    }
    go(`${revision}`);
  };
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        choose(event.currentTarget).catch((error) => announce(describeProblem(error)));
      }}
    >
      <input
        key={shown}
        type="datetime-local"
        name="time"
        aria-label="Time"
        required
        defaultValue={shown}
      />{" "}
      <button type="submit">Go to time</button>
    </form>
  );
}

/** The ticks of the slider, and the same changes by name. */
function Marks({ go, namespace, range }: ChoiceProps & { readonly namespace: string }) {
  const { at, atMillis, session } = useShell();
  // Events expire after an hour, but an earlier revision has those of its own last hour.
  const earlier = atMillis !== null && atMillis < Date.now() - RECENT_MILLIS ? at : "";
  const [all, setMarks] = useState<readonly Mark[]>([]);
  useEffect(() => {
    let isCurrent = true;
    void readMarks(session, namespace, { ...range, earlier }).then((found) =>
      isCurrent && setMarks(found)
    );
    return () => void (isCurrent = false);
  }, [range, namespace, earlier]);
  const marks = all.slice(0, MAX_MARKS);
  if (marks.length === 0) return null;
  return (
    <>
      <datalist id="marks">
        {marks.map(({ revision }) => <option key={revision} value={revision} />)}
      </datalist>
      <select
        aria-label="Change"
        value={marks.some(({ revision }) => `${revision}` === at) ? at : ""}
        onChange={({ currentTarget: { value } }) =>
          go(value, marks.find(({ revision }) => `${revision}` === value)?.atMillis)}
      >
        <option value="" disabled>go to a change</option>
        {marks.map(({ atMillis, revision, text }) => (
          <option key={revision} value={revision}>
            {atMillis ? timeText(atMillis) : ""} {text}
          </option>
        ))}
        {all.length > MAX_MARKS && <option disabled>and {all.length - MAX_MARKS} earlier</option>}
      </select>
    </>
  );
}

/** The time of a revision; null for the present, or if it is not known. */
export function useTimeOf(clock: HistoryClock, at: string): number | null {
  const [millis, setMillis] = useState<number | null>(null);
  useEffect(() => {
    let isCurrent = true;
    if (at === "") return;
    void timeOf(clock, at).catch(() => null).then((found) => isCurrent && setMillis(found));
    return () => void (isCurrent = false);
  }, [at, clock.namespace]);
  return at === "" ? null : millis;
}

const timeText = (millis: number) => formatMoment(millis, Date.now());
