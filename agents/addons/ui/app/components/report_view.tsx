/** The result of a fork's comparison or advice, with the limitations of forks. */
import { useRef, useState } from "preact/hooks";
import { useShell } from "../context.ts";
import { FORKS, type Omission, type Report } from "../data/forks.ts";
import { describeProblem } from "../data/live_list.ts";

const MAX_ROWS = 500;

interface Result {
  readonly report: Report | null;
  readonly problem: string | null;
  readonly isBusy: boolean;
}

/** Only the response to the last request is shown. */
export function useReport() {
  const { session } = useShell();
  const [result, setResult] = useState<Result>({ report: null, problem: null, isBusy: false });
  const last = useRef(0);
  const read = async (path: string, body?: object) => {
    const own = ++last.current;
    setResult((shown) => ({ ...shown, isBusy: true }));
    const found = await session.json(`${FORKS}/${path}`, { method: body ? "POST" : "GET", body })
      .then(
        ({ report }) => ({ report, problem: null }),
        (error) => ({ report: null, problem: describeProblem(error) }),
      );
    if (own === last.current) setResult({ ...found, isBusy: false });
  };
  return { ...result, read };
}

export function ReportView({ isBusy, problem, report }: Result) {
  if (problem !== null) return <p class="problem" role="alert">{problem}</p>;
  if (report === null) return isBusy ? <p role="status">Simulating…</p> : null;
  return (
    <section class="report" aria-busy={isBusy}>
      <h2>{report.title}</h2>
      <div role="status">{report.summary.map((text) => <p key={text}>{text}</p>)}</div>
      {report.sections.map((section) => <Table key={section.title} {...section} />)}
      <Omissions omissions={report.omissions} />
    </section>
  );
}

function Table({ columns, rows, shownRows = Infinity, title }: Report["sections"][number]) {
  const [isWhole, setWhole] = useState(false);
  const shown = rows.slice(0, isWhole ? undefined : Math.min(shownRows, MAX_ROWS));
  return (
    <div class="wide" role="region" aria-label={title} tabIndex={0}>
      <h2>
        {title} <b>{rows.length}</b>
      </h2>
      <table>
        <thead>
          <tr>{columns.map((name) => <th key={name}>{name}</th>)}</tr>
        </thead>
        <tbody>
          {shown.map((cells, at) => (
            <tr key={at}>{cells.map((cell, at) => <td key={at}>{cell}</td>)}</tr>
          ))}
        </tbody>
      </table>
      {shown.length < rows.length && (
        <button type="button" onClick={() => setWhole(true)}>
          Show {rows.length - shown.length} more
        </button>
      )}
    </div>
  );
}

export function Omissions({ omissions }: { readonly omissions: readonly Omission[] }) {
  if (omissions.length === 0) return null;
  return (
    <details>
      <summary>Not simulated: {omissions.map(({ what }) => what).join("; ")}</summary>
      <ul>
        {omissions.map(({ effect, what }) => (
          <li key={what}>
            {what}: <small>{effect}</small>
          </li>
        ))}
      </ul>
    </details>
  );
}
