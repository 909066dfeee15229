/**
 * An object as text that can be changed: the server checks a change first, and the page shows what it
 * would change.
 */
import { useEffect, useRef, useState } from "preact/hooks";
import { useRules } from "./action_bar.tsx";
import { useShell } from "./context.ts";
import type { ApiResource } from "./discovery.ts";
import { withoutManagedFields } from "./formats.ts";
import { changedParts, lineDiff, mergeChanges } from "./line_diff.ts";
import { describeProblem } from "./live_list.ts";
import { objectPath } from "./paths.ts";
import { allows } from "./permissions.ts";
import { RequestProblem } from "./session.ts";
import { YamlEditor } from "./yaml_editor.tsx";

const YAML = "application/yaml";
const CONFLICT = 409;

export interface ObjectTextProps {
  readonly resource: ApiResource;
  readonly namespace: string;
  readonly name: string;
  /** The text follows it unless the user has changed the text. */
  readonly version: string;
}

export function ObjectText(props: ObjectTextProps) {
  const { name, namespace, resource } = props;
  const rules = useRules(namespace);
  const { discard, preview, problem, save, setText, show, stored, text } = useObjectText(props);
  return (
    <>
      {problem && <p class="problem" role="alert">{problem}</p>}
      {preview && <Changes {...preview} />}
      {stored !== null && (
        <form
          class="editor"
          onSubmit={(event) => {
            event.preventDefault();
            void save();
          }}
        >
          <YamlEditor
            label={`${resource.kind} ${name} as YAML`}
            resource={resource}
            readOnly={!allows(rules, { verb: "update", resource, name })}
            text={text}
            setText={setText}
          />
          {text !== stored && (
            <div class="buttons">
              <button type="button" onClick={discard}>Discard changes</button>
              <button type="button" onClick={show}>Preview</button>
              <button type="submit" class="main">Save</button>
            </div>
          )}
        </form>
      )}
    </>
  );
}

/** The text with its changes, and what the server says about them. */
function useObjectText({ resource, namespace, name, version }: ObjectTextProps) {
  const { announce, session } = useShell();
  const [stored, setStored] = useState<string | null>(null);
  const [text, setText] = useState("");
  const [problem, setProblem] = useState<string | null>(null);
  const [preview, setPreview] = useState<Preview | null>(null);
  const path = objectPath(resource, namespace, name);
  const read = async () => withoutManagedFields(await session.text(path, { accept: YAML }));
  const load = async () => {
    const own = await read();
    setStored(own);
    setText(own);
    setPreview(null);
    setProblem(null);
  };
  const attempt = (action: () => Promise<void>) => async () => {
    try {
      await action();
    } catch (error) {
      setProblem(describeProblem(error));
      if (!(error instanceof RequestProblem) || error.code !== CONFLICT) return;
      const latest = await read();
      const title = "Changes of others since you opened the object";
      setPreview({ title, from: stored!, to: latest });
      const merged = mergeChanges(stored!, text, latest);
      if (merged === null) return;
      setStored(latest);
      setText(merged);
      setProblem(
        "Others have changed the object. The text has their changes and yours: save it again.",
      );
    }
  };
  const isChanged = useRef(false);
  isChanged.current = stored !== null && text !== stored;
  const follow = async () => {
    const own = await read();
    if (isChanged.current) return;
    setStored(own);
    setText(own);
    setProblem(null);
  };
  useEffect(() => void attempt(follow)(), [path, version]);
  const send = (query: string) =>
    session.text(path + query, { method: "PUT", body: text, accept: YAML, contentType: YAML });
  const show = attempt(async () => {
    const to = withoutManagedFields(await send("?dryRun=All"));
    setPreview({ title: "What the server would change", from: stored!, to });
    setProblem(null);
  });
  const save = attempt(async () => {
    await send("");
    announce(`Saved ${name}`);
    await load();
  });
  return { discard: attempt(load), preview, problem, save, setText, show, stored, text };
}

interface Preview {
  readonly title: string;
  readonly from: string;
  readonly to: string;
}

function Changes({ from, title, to }: Preview) {
  const parts = changedParts(lineDiff(from, to));
  return (
    <section>
      <h2>{title}</h2>
      {parts.length === 0 ? <p>Nothing.</p> : (
        <pre class="diff">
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
