/**
 * The questions of `balsa advise`: `advise/nodes`, `advise/resilience`,
 * `advise/start/KIND/NAMESPACE/NAME` and `advise/apply`.
 */
import { useEffect } from "preact/hooks";
import { useShell } from "../context.ts";
import { useTypedText } from "../drafts.ts";
import { FileChoice } from "../components/file_choice.tsx";
import { NoForks } from "./fork_page.tsx";
import { ReportView, useReport } from "../components/report_view.tsx";
import { linkTo, type Route } from "../route.ts";

const QUESTIONS = new Map([
  ["nodes", "Which nodes can be removed?"],
  ["resilience", "What can go down?"],
  ["start", "When will it start?"],
  ["apply", "What will this change do?"],
]);

export function AdvisePage({ route }: { readonly route: Route }) {
  const [question = "nodes", ...subject] = route.parts;
  if (useShell().forks === null) return <NoForks />;
  return (
    <section>
      <header class="bar tabs">
        <h1>Advice</h1>
        {[...QUESTIONS].map(([name, text]) => (
          <a
            key={name}
            href={linkTo("advise", [name])}
            aria-current={name === question ? "page" : undefined}
          >
            {text}
          </a>
        ))}
      </header>
      {question === "start"
        ? <Start key={subject.join("/")} subject={subject} />
        : question === "resilience"
        ? <Resilience />
        : <FromText key={question} isChange={question === "apply"} />}
    </section>
  );
}

/** The values of `balsa advise nodes --reserve`. */
const RESERVES = {
  autoscalers: "autoscalers at their maxima",
  rollouts: "rollouts",
  node: "the loss of a node",
  zone: "the loss of a zone",
};

function reserveOf(form: HTMLFormElement) {
  const fields = new FormData(form);
  return {
    reserves: fields.getAll("reserve"),
    headroomPercent: Number(fields.get("headroom")),
    keep: String(fields.get("keep")).split(/[\s,]+/).filter(Boolean),
  };
}

function Reserve() {
  return (
    <fieldset>
      <legend>Keep room for</legend>
      {Object.entries(RESERVES).map(([value, text]) => (
        <label key={value}>
          <input type="checkbox" name="reserve" value={value} /> {text}
        </label>
      ))}
      <div>
        <label>
          Headroom in % <input type="number" name="headroom" min={0} max={99} defaultValue="0" />
        </label>
        <label>
          Nodes to keep <input name="keep" placeholder="NAME or KEY=VALUE" />
        </label>
      </div>
    </fieldset>
  );
}

/** The text is a change, or an optional table of prices. */
function FromText({ isChange }: { readonly isChange: boolean }) {
  const { namespace } = useShell();
  const { markUsed, replace, text, type } = useTypedText(isChange ? "change" : "prices");
  const advice = useReport();
  return (
    <>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          markUsed();
          const given = text.trim() === "" ? undefined : text;
          void (isChange
            ? advice.read("advise/apply", { manifests: text, namespace: namespace || undefined })
            : advice.read("advise/nodes", { prices: given, ...reserveOf(event.currentTarget) }));
        }}
      >
        {!isChange && <Reserve />}
        <label class="field">
          {isChange
            ? "Objects as YAML or JSON. They are applied to a fork, not to the cluster."
            : "Prices as for balsa advise nodes --prices; empty = the built-in table."}
          <textarea
            required={isChange}
            rows={isChange ? 12 : 3}
            spellcheck={false}
            value={text}
            onInput={({ currentTarget }) => type(currentTarget.value)}
          />
        </label>
        <div class="buttons">
          <FileChoice setText={replace} />
          <button type="submit" class="main" disabled={advice.isBusy}>Simulate</button>
        </div>
      </form>
      <ReportView {...advice} />
    </>
  );
}

function Resilience() {
  const advice = useReport();
  return (
    <>
      <p>Finds the workloads that a failed node or zone, or an upgrade of all nodes, takes down.</p>
      <div class="buttons">
        <button
          type="button"
          class="main"
          disabled={advice.isBusy}
          onClick={() => advice.read("advise/resilience", {})}
        >
          Simulate
        </button>
      </div>
      <ReportView {...advice} />
    </>
  );
}

function Start({ subject }: { readonly subject: readonly string[] }) {
  const shell = useShell();
  const [kind = "Pod", namespace = shell.namespace || "default", name = ""] = subject;
  const advice = useReport();
  const read = () => void advice.read("advise/start", { kind, namespace, name });
  useEffect(() => void (name !== "" && read()), []);
  return (
    <>
      <form
        class="bar"
        onSubmit={(event) => {
          event.preventDefault();
          const fields = [...new FormData(event.currentTarget).values()].map(String);
          if (fields.join() === subject.join()) read();
          else location.hash = linkTo("advise", ["start", ...fields]);
        }}
      >
        <select name="kind" aria-label="Kind">
          {["Pod", "Job"].map((one) => <option key={one} selected={one === kind}>{one}</option>)}
        </select>
        <input required name="namespace" aria-label="Namespace of it" defaultValue={namespace} />
        <input required name="name" aria-label="Name" placeholder="name" defaultValue={name} />
        <button type="submit" class="main" disabled={advice.isBusy}>Estimate</button>
      </form>
      <ReportView {...advice} />
    </>
  );
}
