/** An editor for an object: the server dry-runs a change first, and the page shows its effect. */
import { useEffect, useRef, useState } from "preact/hooks";
import { useRules } from "./action_bar.tsx";
import { useShell } from "../context.ts";
import type { ApiResource } from "../data/discovery.ts";
import { withoutManagedFields, withoutStatus } from "../formats.ts";
import { changedParts, lineDiff, mergeChanges, mergePreferringOwn } from "../line_diff.ts";
import { describeProblem } from "../data/live_list.ts";
import { MANAGER, objectPath } from "../data/paths.ts";
import { allows } from "../data/permissions.ts";
import { RequestProblem, type Session } from "../data/session.ts";
import { YamlEditor } from "./yaml_editor.tsx";

const YAML = "application/yaml";
const CONFLICT = 409;
const MAX_ATTEMPTS = 5;
const SAME_LINES = "Others have changed the same lines. Keep your lines, or discard your changes.";
const MERGED =
  "Others have changed the object. The text has their changes and yours: save it again.";

interface Draft {
  readonly stored: string;
  readonly text: string;
}

/** Unsaved changes by token and path: they wait for the user's return from other pages. */
const drafts = new Map<string, Draft>();

export function forgetDrafts(): void {
  drafts.clear();
}

const isConflict = (error: unknown) => error instanceof RequestProblem && error.code === CONFLICT;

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
  const { discard, keepOwn, preview, problem, save, setText, show, stored, text } = useObjectText(
    props,
  );
  return (
    <>
      {problem && <p class="problem" role="alert">{problem}</p>}
      {preview && <Changes {...preview} />}
      {preview?.conflicting && (
        <p>
          <button type="button" onClick={keepOwn}>Keep my lines</button>
        </p>
      )}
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

/** The edited text, and the server's dry-run result. */
function useObjectText({ resource, namespace, name, version }: ObjectTextProps) {
  const { announce, session } = useShell();
  const path = objectPath(resource, namespace, name);
  const { isChanged, setStored, setText, stored, text } = useDraft(`${session.token} ${path}`);
  const [problem, setProblem] = useState<string | null>(null);
  const [preview, setPreview] = useState<Preview | null>(null);
  const read = () => readText(session, path);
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
      if (!isConflict(error)) return;
      const latest = await read();
      const title = "Changes of others since you opened the object";
      const merged = mergeChanges(stored!, text, latest);
      const conflicting = merged === null ? latest : undefined;
      setPreview({ title, from: withoutStatus(stored!), to: withoutStatus(latest), conflicting });
      if (merged === null) return setProblem(SAME_LINES);
      setStored(latest);
      setText(merged);
      setProblem(MERGED);
    }
  };
  const follow = async () => {
    const own = await read();
    if (isChanged.current) return;
    setStored(own);
    setText(own);
    setProblem(null);
  };
  useEffect(() => void attempt(follow)(), [path, version]);
  const show = attempt(async () => {
    const texts = await replace(session, `${path}?${MANAGER}&dryRun=All`, {
      stored: stored!,
      text,
    });
    setPreview({ title: "What the server would change", ...texts });
    setProblem(null);
  });
  const save = attempt(async () => {
    await replace(session, `${path}?${MANAGER}`, { stored: stored!, text });
    announce(`Saved ${name}`);
    await load();
  });
  const keepOwn = () => {
    const latest = preview!.conflicting!;
    const merged = mergePreferringOwn(stored!, text, latest);
    setStored(latest);
    setText(merged);
    setPreview({ title: "What saving would change", from: latest, to: merged });
    setProblem(null);
  };
  return { discard: attempt(load), keepOwn, preview, problem, save, setText, show, stored, text };
}

function useDraft(key: string) {
  const [stored, setStored] = useState(drafts.get(key)?.stored ?? null);
  const [text, setText] = useState(drafts.get(key)?.text ?? "");
  const isChanged = useRef(false);
  isChanged.current = stored !== null && text !== stored;
  if (isChanged.current) drafts.set(key, { stored: stored!, text });
  else drafts.delete(key);
  return { isChanged, setStored, setText, stored, text };
}

async function readText(session: Session, path: string): Promise<string> {
  return withoutManagedFields(await session.text(path, { accept: YAML }));
}

/**
 * Sends the text again if only the object's status has changed meanwhile.
 * @returns the object before and after
 */
async function replace(session: Session, url: string, { stored, text }: Draft) {
  let [from, body] = [stored, text];
  for (let attempt = 1;; attempt++) {
    try {
      const to = await session.text(url, { method: "PUT", body, accept: YAML, contentType: YAML });
      return { from, to: withoutManagedFields(to) };
    } catch (error) {
      if (!isConflict(error) || attempt === MAX_ATTEMPTS) throw error;
      from = await readText(session, url.split("?")[0]);
      const merged = mergeChanges(stored, text, from);
      if (merged === null || withoutStatus(from) !== withoutStatus(stored)) throw error;
      body = merged;
    }
  }
}

interface Preview {
  readonly title: string;
  readonly from: string;
  readonly to: string;
  /** The latest text, if others have changed the same lines as the user. */
  readonly conflicting?: string;
}

function Changes({ from, title, to }: Preview) {
  const parts = changedParts(lineDiff(from, to));
  return (
    <section>
      <h2>{title}</h2>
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
