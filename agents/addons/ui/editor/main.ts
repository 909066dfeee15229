/**
 * `<code-editor>`: CodeMirror for YAML, with the members of a text area that the pages use. In a shadow
 * root, CodeMirror adopts its style sheets, which the content security policy allows.
 */
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { yamlLanguage } from "@codemirror/lang-yaml";
import { foldGutter, HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { Compartment, EditorState, Transaction } from "@codemirror/state";
import { EditorView, highlightActiveLineGutter, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";

const COLOURS = HighlightStyle.define([
  { tag: tags.propertyName, color: "var(--accent)" },
  { tag: tags.string, color: "var(--good)" },
  { tag: [tags.comment, tags.punctuation, tags.meta], color: "var(--soft)" },
]);

const THEME = EditorView.theme({
  "&": { height: "100%" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { fontFamily: "inherit" },
  ".cm-content": { caretColor: "var(--text)" },
  ".cm-gutters": { background: "var(--back)", color: "var(--soft)", border: "0" },
  ".cm-activeLineGutter, .cm-foldPlaceholder": { background: "var(--tint)", color: "inherit" },
});

class CodeEditor extends HTMLElement {
  readonly #access = new Compartment();
  readonly #view: EditorView;
  #isSetting = false;

  constructor() {
    super();
    const root = this.attachShadow({ mode: "open" });
    // The browser's own event precedes the change of the document.
    root.addEventListener("input", (event) => event.stopPropagation());
    const extensions = [
      ...[lineNumbers(), foldGutter(), highlightActiveLineGutter(), history(), THEME],
      ...[yamlLanguage, syntaxHighlighting(COLOURS), this.#access.of([])],
      keymap.of([...defaultKeymap, ...historyKeymap]),
      EditorView.contentAttributes.of(() => ({
        "aria-label": this.dataset.label ?? "",
        tabindex: "0",
      })),
      EditorView.updateListener.of(({ docChanged }) => {
        if (docChanged && !this.#isSetting) this.dispatchEvent(new Event("input"));
      }),
    ];
    this.#view = new EditorView({ root, parent: root, extensions });
  }

  disconnectedCallback(): void {
    this.#view.destroy();
  }

  get value(): string {
    return this.#view.state.doc.toString();
  }

  /** Replaces only the part that differs, so that the cursor and the scroll position stay. */
  set value(given: string) {
    const [old, text] = [this.value, given.replace(/\r\n?/g, "\n")];
    const most = Math.min(old.length, text.length);
    let [from, tail] = [0, 0];
    while (from < most && old[from] === text[from]) from++;
    while (from + tail < most && old.at(-1 - tail) === text.at(-1 - tail)) tail++;
    this.#isSetting = true;
    this.#view.dispatch({
      changes: { from, to: old.length - tail, insert: text.slice(from, text.length - tail) },
      annotations: Transaction.addToHistory.of(false),
    });
    this.#isSetting = false;
  }

  set readOnly(isReadOnly: boolean) {
    this.#view.dispatch({ effects: this.#access.reconfigure(EditorState.readOnly.of(isReadOnly)) });
  }

  get selectionStart(): number {
    return this.#view.state.selection.main.from;
  }

  setSelectionRange(anchor: number, head: number): void {
    this.#view.dispatch({ selection: { anchor, head } });
  }

  override focus(): void {
    this.#view.focus();
  }
}

customElements.define("code-editor", CodeEditor);
