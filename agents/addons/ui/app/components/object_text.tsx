/** An editor for an object, with a preview of its effect and a merge with the changes of others. */
import { useMemo, useState } from "preact/hooks";
import type { KubeObject } from "../../../../api/meta.ts";
import { useRules } from "./action_bar.tsx";
import { Button, Form } from "./button.tsx";
import { useShell } from "../context.ts";
import { useDraft } from "../drafts.ts";
import { type Edit, submit, textOf, type Verdict } from "../edit.ts";
import { FieldTable } from "./field_table.tsx";
import type { Side } from "../fields.ts";
import { changedParts, lineDiff } from "../line_diff.ts";
import { describeProblem } from "../data/live_list.ts";
import { objectPath, type Target } from "../data/paths.ts";
import { allows } from "../data/permissions.ts";
import { outdatedOf } from "../data/write.ts";
import { YamlEditor } from "./yaml_editor.tsx";
import { useYaml, type Yaml } from "../data/yaml_library.ts";

export interface ObjectTextProps extends Target {
  /** The text follows it unless the user has changed the text. Null = deleted. */
  readonly object: KubeObject | null;
  /** Is called with a state that can be newer than `object`. */
  readonly onRead: (object: KubeObject) => void;
}

export function useEdit({ name, namespace, resource }: Target) {
  return useDraft<Edit>(objectPath(resource, namespace, name));
}

export function ObjectText(props: ObjectTextProps) {
  const yaml = useYaml();
  return yaml === null ? <div class="yaml" /> : <Editor {...props} yaml={yaml} />;
}

type EditorProps = ObjectTextProps & { readonly yaml: Yaml };

function Editor(props: EditorProps) {
  const { name, namespace, object, resource } = props;
  const rules = useRules(namespace);
  const { answer, discard, edit, isBusy, merge, send, setText, text } = useEditor(props);
  const isStale = answer?.text !== text || (edit && outdatedOf(edit.base, object) !== null);
  return (
    <>
      {answer?.kind === "problem" && <p class="problem" role="alert">{answer.message}</p>}
      {answer?.kind === "outdated" && answer.text === text && <Merge {...{ answer, merge }} />}
      {answer?.kind === "preview" &&
        (isStale ? <p role="status">The preview is out of date.</p> : <Preview {...answer} />)}
      <Form class="editor" onSubmit={() => send(false)}>
        <YamlEditor
          label={`${resource.kind} ${name} as YAML`}
          resource={resource}
          readOnly={!allows(rules, { verb: "patch", resource, name })}
          text={text}
          setText={setText}
        />
        {edit && (
          <div class="buttons">
            <Button disabled={isBusy} onPress={discard}>Discard changes</Button>
            <Button disabled={isBusy} onPress={() => send(true)}>Preview</Button>
            <Button disabled={isBusy}>Save</Button>
          </div>
        )}
      </Form>
    </>
  );
}

/** The response to a text. */
type Answer = (Verdict | { readonly kind: "problem"; readonly message: string }) & {
  readonly text: string;
};

function useEditor({ object, onRead, yaml, ...place }: EditorProps) {
  const { announce, session } = useShell();
  const draft = useEdit(place);
  const [answer, setAnswer] = useState<Answer | null>(null);
  const [isBusy, setBusy] = useState(false);
  const edit = draft.get();
  const base = edit?.base ?? object;
  const stored = useMemo(() => base === null ? "" : textOf(yaml, base), [base]);
  const setText = (text: string) => {
    const isUnsaved = base !== null && text !== stored;
    draft.set(isUnsaved ? { ...draft.get(), base, text, isUnsaved } : undefined);
  };
  /** Continues from a newer state, with a text that has the user's changes to it. */
  const rebase = (latest: KubeObject, text: string, acceptedVersion?: string) => {
    const isUnsaved = text !== textOf(yaml, latest);
    draft.set(isUnsaved ? { base: latest, text, isUnsaved, acceptedVersion } : undefined);
    setAnswer(null);
    onRead(latest);
  };
  const send = async (isPreview: boolean) => {
    const sent = draft.get()!;
    setBusy(true);
    const result = await submit({ session, place, yaml }, sent, isPreview)
      .catch((error) => ({ kind: "problem", message: describeProblem(error) } as const));
    setBusy(false);
    setAnswer({ ...result, text: sent.text });
    // The user may have typed on meanwhile.
    const current = draft.get();
    if (result.kind === "preview" && current) {
      draft.set({ ...current, acceptedVersion: result.version });
    } else if (result.kind === "saved") {
      announce(
        result.isChanged ? `Saved ${place.name}` : `The text changes nothing in ${place.name}`,
      );
      const later = current?.text ?? stored;
      const text = later === sent.text ? textOf(yaml, result.object) : later;
      rebase(result.object, text, result.version);
    }
  };
  const discard = () => {
    if (!confirm("Discard the changes? Your unsaved text is lost.")) return;
    draft.set(undefined);
    setAnswer(null);
  };
  const merge = ({ latest, merge }: Outdated, winner: Side) => rebase(latest, merge(winner));
  return { answer, discard, edit, isBusy, merge, send, setText, text: edit?.text ?? stored };
}

type Outdated = Extract<Verdict, { kind: "outdated" }>;

interface MergeProps {
  readonly answer: Outdated;
  readonly merge: (answer: Outdated, winner: Side) => void;
}

function Merge({ answer, merge }: MergeProps) {
  const { conflicts, message, theirs } = answer;
  const choices: readonly (readonly [label: string, winner: Side])[] = conflicts.length === 0
    ? [["Merge", "own"]]
    : [["Merge with my values", "own"], ["Merge with their values", "theirs"]];
  return (
    <section class="merge">
      <p class="problem" role="alert">{message.replace(/ \(.*/s, "")}. Your text is not saved.</p>
      {theirs.length > 0 && (
        <>
          <h3>Changes of others</h3>
          <FieldTable label="Changes of others" sides={["Before", "Now"]} rows={theirs} />
        </>
      )}
      {conflicts.length > 0 && (
        <>
          <h3>Changed by both</h3>
          <FieldTable label="Changed by both" sides={["Yours", "Theirs"]} rows={conflicts} />
        </>
      )}
      <div class="bar">
        {choices.map(([label, winner]) => (
          <Button key={label} onPress={() => merge(answer, winner)}>{label}</Button>
        ))}
        <small>Rewrites the text with the changes of both, without comments. Then save it.</small>
      </div>
    </section>
  );
}

function Preview({ from, isWarning, to }: Extract<Verdict, { kind: "preview" }>) {
  const parts = useMemo(() => changedParts(lineDiff(from, to)), [from, to]);
  return (
    <section>
      {isWarning && (
        <p class="problem" role="alert">
          The text is from another version of the object, so it may undo changes of others. It is
          not saved: check this preview, then save it.
        </p>
      )}
      <h2>What the server would change</h2>
      {parts.length === 0 ? <p>Nothing.</p> : (
        <pre class="diff" tabIndex={0}>
          {parts.map((line, at) =>
            line === null
              ? <span key={at}>…</span>
              : <span key={at} data-sign={line.sign}>{line.sign} {line.text}</span>
          )}
        </pre>
      )}
    </section>
  );
}
