/**
 * Sends an admitted draft to the main thread, which needs it as an object for its caches. Parts that
 * the main thread already has are not parsed again, and stay shared between objects: fields of the
 * replaced version, the spec of a workload's pods, and the field sets in managedFields.
 *
 *   text := Prepared as JSON, then one line of JSON per shared part
 */
import { knownDocument, sharedDocument, shareLeaves } from "../../api/field_documents.ts";
import { parseExactJson } from "../../api/large_integers.ts";
import type { KubeObject } from "../../api/meta.ts";
import { sharedJson, type SharedSpecs } from "../cache/shared_specs.ts";
import type { Layout } from "../cache/stored_bytes.ts";
import type { Outcome } from "./messages.ts";

export interface Prepared extends Outcome {
  readonly key: string;
  readonly layout: Layout | null;
  readonly draft: KubeObject;
}

interface Envelope extends Prepared {
  /** Top-level fields with the value of the replaced version. */
  readonly kept: readonly string[];
  /** True if the last line is a spec that has passed validation. */
  readonly hasSpec: boolean;
}

/** @param old the stored version that the draft replaces */
export function formatPrepared(prepared: Prepared, old: KubeObject | null): string {
  const { draft } = prepared;
  const kept = Object.keys(draft).filter((field) =>
    field !== "metadata" && typeof draft[field] === "object" && draft[field] === old?.[field]
  );
  const hasSpec = !kept.includes("spec") && sharedJson(draft.spec) !== undefined;
  const { managedFields } = draft.metadata;
  const parts = (managedFields ?? []).map(({ fieldsV1 }) => fieldsV1 ?? null);
  // Placeholders retain the order of the fields.
  const metadata = {
    ...draft.metadata,
    managedFields: managedFields?.map((entry) => ({ ...entry, fieldsV1: 0 })),
  };
  const rest: Record<string, unknown> = { ...draft, metadata };
  for (const field of hasSpec ? [...kept, "spec"] : kept) rest[field] = 0;
  const lines = [{ ...prepared, draft: rest, kept, hasSpec }, ...parts];
  return [...lines, ...hasSpec ? [draft.spec] : []].map((line) => JSON.stringify(line)).join("\n");
}

/** @param specs the valid specs of the draft's resource, if it has them */
export function parsePrepared(
  text: string,
  old: KubeObject | null,
  specs: SharedSpecs | undefined,
): Prepared {
  const lines = text.split("\n");
  const envelope: Envelope = parseExactJson(lines[0]);
  const { draft } = envelope;
  for (const field of envelope.kept) draft[field] = old![field];
  draft.metadata.managedFields?.forEach((entry: { fieldsV1?: unknown }, i) => {
    if (lines[i + 1] === "null") delete entry.fieldsV1;
    else entry.fieldsV1 = documentOf(lines[i + 1]);
  });
  if (envelope.hasSpec) draft.spec = specOf(lines.at(-1)!, specs);
  return envelope;
}

function documentOf(text: string): unknown {
  if (text[0] !== "{") return parseExactJson(text);
  return knownDocument(text) ??
    sharedDocument(detached(text), () => shareLeaves(parseExactJson(text)));
}

function specOf(text: string, specs: SharedSpecs | undefined): object {
  const known = specs?.find(text);
  if (known !== undefined) return known;
  const spec = parseExactJson(text);
  specs?.add(detached(text), spec);
  return spec;
}

/** V8 keeps a whole text in memory for a part of it; this copies the part. */
function detached(part: string): string {
  return ` ${part}`.slice(1);
}
