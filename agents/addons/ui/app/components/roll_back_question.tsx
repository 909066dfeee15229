/** The confirmation before a rollback: the revisions to choose from, and what each would change. */
import { useEffect, useRef, useState } from "preact/hooks";
import { useNow, useShell } from "../context.ts";
import { formatAge } from "../formats.ts";
import { describeProblem } from "../data/live_list.ts";
import type { Target } from "../data/paths.ts";
import { changedFields, numberOf, readRevisions, type Revision, templateOf } from "../roll_back.ts";

export interface RollBackQuestionProps {
  readonly target: Target;
  /** The target, as text. */
  readonly object: string;
  readonly onAnswer: (revision: string) => void;
  readonly onCancel: () => void;
}

export function RollBackQuestion({ object, onAnswer, onCancel, target }: RollBackQuestionProps) {
  const { session } = useShell();
  const nowMillis = useNow();
  const dialog = useRef<HTMLDialogElement>(null);
  const [[current, ...earlier], setRevisions] = useState<readonly Revision[]>([]);
  const [problem, setProblem] = useState<string | null>(null);
  const [choice, setChoice] = useState(0);
  useEffect(() => {
    dialog.current?.showModal();
    readRevisions(session, target).then(
      setRevisions,
      (error) => setProblem(describeProblem(error)),
    );
  }, []);
  const chosen = earlier.at(choice);
  const describe = (revision: Revision) =>
    [
      `${numberOf(revision)}: ${
        templateOf(revision).spec?.containers?.map(({ image }) => image).join(", ")
      }`,
      `created ${formatAge(Date.parse(revision.metadata.creationTimestamp ?? ""), nowMillis)} ago`,
      revision.metadata.annotations?.["kubernetes.io/change-cause"],
    ].filter(Boolean).join(", ");
  return (
    <dialog ref={dialog} class="drain" onCancel={onCancel} aria-label="Roll back">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (chosen) onAnswer(String(numberOf(chosen)));
        }}
      >
        <h2>Roll back {object}</h2>
        {problem && <p class="problem" role="alert">{problem}</p>}
        {chosen && (
          <>
            <p>From revision {describe(current)}</p>
            <label>
              To revision
              <select onChange={({ currentTarget }) => setChoice(currentTarget.selectedIndex)}>
                {earlier.map((one) => <option key={numberOf(one)}>{describe(one)}</option>)}
              </select>
            </label>
            <Changes rows={changedFields(templateOf(current), templateOf(chosen))} />
            {target.resource.kind === "StatefulSet" && (
              <p>A pod that is not ready is replaced only after you have deleted it.</p>
            )}
          </>
        )}
        <div class="buttons">
          <button type="button" onClick={onCancel}>Cancel</button>
          <button type="submit" class="main" disabled={!chosen}>Roll back</button>
        </div>
      </form>
    </dialog>
  );
}

function Changes({ rows }: { readonly rows: readonly (readonly string[])[] }) {
  return (
    <div class="pods report" role="region" aria-label="Changes of the pod template" tabIndex={0}>
      <table class="numbers">
        <thead>
          <tr>
            {["Field of the pod template", "Now", "Afterwards"].map((it) => <th key={it}>{it}</th>)}
          </tr>
        </thead>
        <tbody>
          {rows.map((cells) => (
            <tr key={cells[0]}>{cells.map((it, at) => <td key={at}>{it}</td>)}</tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
