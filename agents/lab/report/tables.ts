/** PURE. Tables of reports in each format. All cells are text, whatever characters they contain. */
import { alignColumns } from "./format_table.ts";
import { type Markup, markup, paragraph } from "./page.ts";

export interface Table<Cell = string> {
  readonly caption: string;
  readonly head: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
  /** Columns that are aligned to the left; default: the first. */
  readonly textColumns?: readonly number[];
}

export function tableAsText({ caption, head, rows }: Table): string {
  return `${alignColumns([head, ...rows])}\n\n${caption.replace(/(?<=\.) (?=[A-Z+])/g, "\n")}`;
}

export function tableAsHtml(
  { caption, head, rows, textColumns = [0] }: Table<string | Markup>,
): Markup {
  const cell = (tag: string, content: string | Markup, at: number) =>
    markup`<${tag}${textColumns.includes(at) && markup` class="text"`}>${content}</${tag}>`;
  const line = (tag: string, cells: readonly (string | Markup)[]) =>
    markup`<tr>${cells.map((content, at) => cell(tag, content, at))}</tr>\n`;
  const lines = [line("th", head), ...rows.map((row) => line("td", row))];
  return markup`<div class="scroll"><table>${lines}</table></div>${
    caption && paragraph(capitalised(caption))
  }`;
}

/** A floating table that needs no packages. */
export function tableAsLatex({ caption, head, rows, textColumns = [0] }: Table): string {
  // After `\\`, LaTeX would take `[` and `*` as options; `escapeLatex` puts them in braces.
  const line = (cells: readonly string[]) => `${cells.map(escapeLatex).join(" & ")} \\\\`;
  const columns = head.map((_, at) => textColumns.includes(at) ? "l" : "r").join("");
  return [
    "\\begin{table*}",
    "\\centering\\footnotesize",
    `\\caption{${escapeLatex(capitalised(caption))}}`,
    `\\begin{tabular}{${columns}}`,
    "\\hline",
    line(head),
    "\\hline",
    ...rows.map(line),
    "\\hline",
    "\\end{tabular}",
    "\\end{table*}\n",
  ].join("\n");
}

/** A caption can begin with the title of a metric. */
function capitalised(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

const LATEX: Readonly<Record<string, string>> = {
  "\\": "\\textbackslash{}",
  "~": "\\textasciitilde{}",
  "^": "\\textasciicircum{}",
  "<": "\\textless{}",
  ">": "\\textgreater{}",
  "|": "\\textbar{}",
  "±": "$\\pm$",
  "[": "{[}",
  "]": "{]}",
  "*": "{*}",
};

function escapeLatex(text: string): string {
  return text.replace(/\p{Cc}/gu, " ")
    .replace(/[\\~^<>|±[\]*&%$#_{}]/g, (mark) => LATEX[mark] ?? `\\${mark}`)
    .replace(/(?<=^| )-(?=\d|$)/g, "$-$");
}
