/** The columns that users can add to their tables of nodes, pods and jobs. */
import { basename } from "node:path";
import type { Labels } from "../../../../scheduler/mod.ts";
import { parseAfter } from "../engine/dependencies.ts";
import { type Row, Unreadable } from "./table.ts";
import type { TracedPod } from "./workload_builder.ts";

/** Those that `attributesOf` reads. */
export const ATTRIBUTES = ["after", "estimate", "gang", "min_pods", "priority", "spot", "tenant"];

/** Errors: throws Unreadable. */
export function attributesOf(row: Row): Partial<TracedPod> {
  const estimateSeconds = row.optionalNumber("estimate");
  return {
    after: parseAfter(row.text("after")),
    gang: row.text("gang"),
    minPods: row.optionalWhole("min_pods") ?? undefined,
    estimateMillis: estimateSeconds === null ? undefined : Math.round(estimateSeconds * 1000),
    tenant: row.text("tenant"),
    priority: row.optionalWhole("priority") ?? undefined,
    isSpot: isSpot(row.text("spot")),
  };
}

function isSpot(text: string): boolean {
  if (/^(|0|false|no)$/i.test(text)) return false;
  if (/^(1|true|yes)$/i.test(text)) return true;
  throw new Unreadable(`spot is ${JSON.stringify(text)}, not true or false`);
}

/** @returns the models of GPUs that a row accepts; none = any */
export function gpuModelsOf(row: Row): string[] {
  return row.text("gpu_spec").split("|").filter((model) => model !== "");
}

/** Unknown columns become labels. A note names them, as one can be a misspelled known column. */
export function labelReader(
  path: string,
  { own, known }: Readonly<Record<"own" | "known", readonly string[]>>,
  notes: Set<string>,
): (row: Row) => Labels | undefined {
  const file = basename(path);
  if (own.length === 0) return () => undefined;
  notes.add(
    `${file}: read as labels: ${own.join(", ")}; the known columns are ${known.join(", ")}`,
  );
  const converted = new Set<string>();
  const valueOf = (row: Row, name: string) => {
    const [text, plain] = [row.text(name), row.plainText(name)];
    if (plain !== text && !converted.has(name)) {
      converted.add(name);
      notes.add(`${file}: ${name} has numbers such as "${text}", which is read as ${plain}`);
    }
    return plain;
  };
  return (row) => {
    const cells = own.map((name) => [name, valueOf(row, name)]).filter(([, text]) => text !== "");
    return cells.length === 0 ? undefined : Object.fromEntries(cells);
  };
}
