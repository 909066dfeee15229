/** Forks of the cluster in virtual time, and advice from them: `balsa fork` and `balsa advise`. */
import { useEffect, useState } from "preact/hooks";
import { useShell } from "../context.ts";
import { type ForkInfo, FORKS, type Forks } from "../data/forks.ts";
import { describeProblem } from "../data/live_list.ts";
import { segment } from "../data/paths.ts";
import { Omissions, ReportView, useReport } from "../components/report_view.tsx";
import { linkTo } from "../route.ts";

const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\])$/;

export function NoForks() {
  return (
    <section>
      <h1>Forks and advice</h1>
      <p>
        A fork is a copy of this cluster with simulated nodes and a clock of its own. It shows what
        a change would do, which nodes can be removed, and when a pod will start.
      </p>
      <p>
        This server runs forks only if it is that of{" "}
        <code>balsa up</code>, and only for administrators. To run them on your machine, open this
        page with <code>balsa ui</code>, or open the link that <code>balsa fork</code> prints:
      </p>
      <pre class="log">balsa ui --kubeconfig FILE</pre>
    </section>
  );
}

export function ForkPage() {
  const { forks, local, readForks, session } = useShell();
  const [name, setName] = useState("");
  const [problem, setProblem] = useState<string | null>(null);
  const [isBusy, setBusy] = useState(false);
  useEffect(() => void readForks(), []);
  if (forks === null) return <NoForks />;
  const current = forks.forks.find((one) => one.name === forks.current);
  const send = async (method: string, path: string, body?: object) => {
    setBusy(true);
    setProblem(null);
    await session.json(`${FORKS}/${path}`, { method, body })
      .catch((error) => setProblem(describeProblem(error)));
    await readForks();
    setBusy(false);
  };
  return (
    <section>
      {current && <Current {...{ current, forks, isBusy, send }} />}
      <section>
        <form
          class="bar"
          onSubmit={(event) => {
            event.preventDefault();
            void send("POST", "forks", name === "" ? {} : { name }).then(() => setName(""));
          }}
        >
          <h1>Forks</h1>
          <input
            aria-label="Name of the fork"
            placeholder="name"
            value={name}
            onInput={({ currentTarget }) => setName(currentTarget.value.trim())}
          />
          <button type="submit" class="main" disabled={isBusy}>
            Fork {current?.name ?? (local.recording ? "the end of the recording" : "the cluster")}
          </button>
          <a href={linkTo("advise")}>Advice on nodes, start times and changes</a>
        </form>
        {isBusy && <p role="status">Waiting for the fork…</p>}
        {problem && <p class="problem" role="alert">{problem}</p>}
        <p>
          A fork is a copy with simulated nodes and a clock of its own. Nothing is written to the
          original.
        </p>
        {!LOOPBACK.test(location.hostname) && (
          <p>
            Forks listen on 127.0.0.1 of the server. To open one from another machine, create it
            with <code>balsa ui</code> there.
          </p>
        )}
        <table>
          <tbody>
            {forks.forks.filter((one) => one !== current).map((fork) => (
              <Other key={fork.name} {...{ fork, send }} />
            ))}
          </tbody>
        </table>
      </section>
    </section>
  );
}

type Send = (method: string, path: string, body?: object) => Promise<void>;

const factsOf = ({ nodes, parent, pods, source, time }: ForkInfo) =>
  `of ${parent ?? source}: ${nodes} nodes, ${pods} pods, ${new Date(time).toLocaleString()}`;

function Other({ fork, send }: { readonly fork: ForkInfo; readonly send: Send }) {
  const { announce, session } = useShell();
  const path = `forks/${segment(fork.name)}`;
  const visit = () =>
    session.json(`${FORKS}/${path}/link`, { method: "POST" }).then(
      ({ url }) => /^https:/.test(url) && open(url, "_blank", "noopener"),
      (error) => announce(describeProblem(error)),
    );
  return (
    <tr>
      <td>
        <b>{fork.name}</b>
      </td>
      <td>{factsOf(fork)}</td>
      <td class="number">
        <button type="button" onClick={visit}>Open</button>{" "}
        <button type="button" onClick={() => send("DELETE", path)}>Discard</button>
      </td>
    </tr>
  );
}

interface CurrentProps {
  readonly current: ForkInfo;
  readonly forks: Forks;
  readonly isBusy: boolean;
  readonly send: Send;
}

function Current({ current, forks, isBusy, send }: CurrentProps) {
  const [duration, setDuration] = useState("1h");
  const [against, setAgainst] = useState("");
  const diff = useReport();
  useEffect(() => {
    void diff.read(`diff${against && `?${new URLSearchParams({ against })}`}`);
  }, [current.time, against]);
  return (
    <section>
      <h1>
        Fork {current.name} <b>{factsOf(current)}</b>
      </h1>
      <form
        class="bar"
        onSubmit={(event) => {
          event.preventDefault();
          void send("POST", "advance", { duration });
        }}
      >
        <input
          required
          aria-label="Duration, such as 90s or 2h"
          size={6}
          value={duration}
          onInput={({ currentTarget }) => setDuration(currentTarget.value)}
        />
        <button type="submit" class="main" disabled={isBusy}>Advance the clock</button>
        <label>
          Compare with{" "}
          <select value={against} onChange={({ currentTarget }) => setAgainst(currentTarget.value)}>
            <option value="">its beginning</option>
            {forks.forks.filter((one) => one !== current).map(({ name }) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </label>
      </form>
      <ReportView {...diff} />
      {diff.report === null && <Omissions omissions={current.omissions} />}
    </section>
  );
}
