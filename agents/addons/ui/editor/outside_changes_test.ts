/** Tests of the cursor, the selection and the undo history of an editor whose text others change. */
import assert from "node:assert/strict";
import { undo } from "@codemirror/commands";
import { EditorState, type TransactionSpec } from "@codemirror/state";
import fc from "fast-check";
import { outsideChange, undoHistory } from "./outside_changes.ts";
import { smallEdits } from "./small_edits.ts";

class Editor {
  state: EditorState;

  constructor(text: string) {
    this.state = EditorState.create({ doc: text, extensions: undoHistory });
  }

  get text(): string {
    return this.state.doc.toString();
  }

  apply(transaction: TransactionSpec): void {
    this.state = this.state.update(transaction).state;
  }

  /** Selects the first occurrence of a text; `length` limits the selection to its start. */
  select(part: string, length: number = part.length): void {
    const anchor = this.text.indexOf(part);
    this.apply({ selection: { anchor, head: anchor + length } });
  }

  type(text: string): void {
    this.apply(this.state.replaceSelection(text));
  }

  receive(text: string): void {
    for (const transaction of outsideChange(this.state, text)) this.apply(transaction);
  }

  undo(): void {
    undo({ state: this.state, dispatch: ({ state }) => this.state = state });
  }
}

const START = "a: 1\nlevel: debug\nurl: db-old\nversion: 7\n";

Deno.test("undo reverts only the user's edit, wherever others change other lines", () => {
  const others: readonly ((text: string) => string)[] = [
    (text) => text.replace("a: 1", "a: 2").replace("db-old", "db-new").replace("7", "8"),
    (text) => text.replace("level", "b: 1\nlevel").replace("url", "m: 1\nurl"),
    (text) => text.replace("a: 1\n", "").replace("url: db-old\n", ""),
  ];
  for (const change of others) {
    const editor = new Editor(START);
    editor.select("debug");
    editor.type("info");
    editor.receive(change(editor.text));
    editor.undo();
    assert.equal(editor.text, change(START));
  }
});

Deno.test("undo writes nothing into a line that was rewritten, and works for later edits", () => {
  const cases = [
    { selected: "debug", typed: "info", received: START.replace("debug", "warn") },
    { selected: "debug", typed: "info", received: START },
    { selected: "bug", typed: "x", received: START.replace("level: debug\n", "") },
    { selected: "level: debug\n", typed: "", received: START.replace("debug", "warn") },
    { selected: "a: 1", typed: "z: 1", received: `${START.replace("a: 1\n", "")}z: 1\n` },
  ];
  for (const { received, selected, typed } of cases) {
    const editor = new Editor(START);
    editor.select(selected);
    editor.type(typed);
    editor.receive(received);
    editor.undo();
    assert.equal(editor.text, received);
    editor.select("db-old");
    editor.type("mine");
    editor.undo();
    assert.equal(editor.text, received);
  }
});

Deno.test("undo writes nothing into another item of a list that has the same line", () => {
  const item = (name: string, value: string) => `  - name: ${name}\n    value: ${value}\n`;
  const textAfterUndo = (received: string) => {
    const editor = new Editor(`env:\n${item("A", "low")}`);
    editor.select("low");
    editor.type("high");
    editor.receive(`env:\n${received}`);
    editor.undo();
    return editor.text.replace("env:\n", "");
  };
  const other = item("B", "high");
  assert.equal(textAfterUndo(other), other);
  assert.equal(textAfterUndo(other + item("A", "high")), other + item("A", "low"));
  assert.equal(textAfterUndo(item("A", "high") + other), item("A", "low") + other);
});

Deno.test("the selection and the cursor stay at their words", () => {
  const changed = "a: 2\nb: 1\nlevel: debug # note\nurl: db-new\nversion: 8\n";
  for (const [part, length] of [["debug", 5], ["level", 0], ["rl: ", 2]] as const) {
    const editor = new Editor(START);
    editor.select(part, length);
    editor.receive(changed);
    const { from, to } = editor.state.selection.main;
    assert.deepEqual([from, to - from], [changed.indexOf(part), length]);
  }
});

Deno.test("small edits lead from any text to any other", () => {
  const text = fc.string({ unit: fc.constantFrom("a", "b", ": ", " ", "\n", "- "), maxLength: 40 });
  fc.assert(fc.property(text, text, (before, after) => {
    const editor = new Editor(before);
    editor.receive(after);
    assert.equal(editor.text, after);
  }));
  const lines = (name: string) => Array.from({ length: 1_500 }, (_, at) => name + at).join("\n");
  const whole = { from: 0, to: lines("a").length, insert: lines("b") };
  assert.deepEqual(smallEdits(lines("a"), lines("b")), [whole]);
});
