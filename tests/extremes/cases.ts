/** PURE but for reading `pairs.yaml`. The cases of the sweep. */
import { parse } from "yaml";
import type { Resource } from "../../agents/api/resource.ts";
import type { FieldKind } from "../../agents/api/schema/fields.ts";
import { allFields, formatPath, KINDS, nameOf, parsePath, type Path } from "./fields.ts";

export type Change =
  /** Sets a scalar to a JSON text. */
  | { readonly how: "set"; readonly path: Path; readonly json: string }
  /** Grows a list or map with distinct items, a list with equal items, or a string. */
  | { readonly how: "grow" | "repeat" | "lengthen"; readonly path: Path };

export interface Subject {
  readonly row: Resource;
  readonly changes: readonly Change[];
}

export interface Case {
  /** `Pod spec.volumes`, `Job spec.completions=2147483647` */
  readonly name: string;
  /** They are created in this order. */
  readonly subjects: readonly Subject[];
  /** True for a generated pair: there are too many of them to run each at its full size. */
  readonly isOnlyCounted?: boolean;
}

const INT32 = ["2147483647", "-2147483648", "0"];
const TIMES = ['"9999-12-31T23:59:59Z"', '"0001-01-01T00:00:01Z"'];

const EXTREMES: Partial<Record<FieldKind, readonly string[]>> = {
  int32: INT32,
  int64: ["9223372036854775807", "-9223372036854775808", "2147483647", "0"],
  double: ["1.7e308", "-1.7e308", "5e-324"],
  IntOrString: [...INT32, '"2147483647%"'],
  Quantity: ['"9e999"', '"-9e999"', '"1n"'],
  Duration: ['"2562047h"', '"-2562047h"', '"1ns"'],
  Time: TIMES,
  MicroTime: TIMES.map((time) => time.replace("Z", ".000000Z")),
};

export function allCases(): Case[] {
  const cases: Case[] = [];
  for (const [row, paths] of allFields()) {
    for (const change of paths.flatMap(changesOf)) cases.push(caseOf([{ row, changes: [change] }]));
    for (const changes of siblingPairs(paths)) {
      cases.push({ ...caseOf([{ row, changes }]), isOnlyCounted: true });
    }
  }
  const listed: string[] = parse(Deno.readTextFileSync(new URL("pairs.yaml", import.meta.url)));
  for (const name of listed) cases.push(parseCase(name));
  const byName = new Map(cases.map((one) => [one.name, one]));
  // As upstream, the API server responds with 500 to a resourceVersion that is not a number.
  byName.delete("Pod metadata.resourceVersion:lengthen");
  return [...byName.values()];
}

function changesOf(path: Path): Change[] {
  const { container, kind } = path.at(-1)!.field;
  const changes: Change[] = (EXTREMES[kind] ?? []).map((json) => ({ how: "set", path, json }));
  if (container !== "one") changes.push({ how: "grow", path });
  if (container === "list") changes.push({ how: "repeat", path });
  if (kind === "string" || kind === "bytes") changes.push({ how: "lengthen", path });
  return changes;
}

/** Each two lists or maps of one type. */
function siblingPairs(paths: readonly Path[]): Change[][] {
  const growing = paths.filter((path) => path.at(-1)!.field.container !== "one");
  const groups = Map.groupBy(growing, (path) => formatPath(path.slice(0, -1)));
  return [...groups.values()].flatMap((group) =>
    group.flatMap((left, index) =>
      group.slice(index + 1).map((right) =>
        [left, right].map((path): Change => ({ how: "grow", path }))
      )
    )
  );
}

function caseOf(subjects: readonly Subject[]): Case {
  const formatChange = (change: Change) =>
    formatPath(change.path) +
    (change.how === "set" ? `=${change.json}` : change.how === "grow" ? "" : `:${change.how}`);
  const names = subjects.map(({ row, changes }) => [nameOf(row), ...changes.map(formatChange)]);
  return { name: names.map((words) => words.join(" ")).join(" + "), subjects };
}

/** The case of a name. Errors: throws for an unknown kind or field. */
export function parseCase(name: string): Case {
  return caseOf(
    name.split(" + ").map((text) => {
      const [kind, ...words] = text.split(" ");
      const row = KINDS.find((one) => nameOf(one) === kind);
      if (row === undefined) throw new Error(`unknown kind ${kind} in the case "${name}"`);
      return { row, changes: words.map((word) => parseChange(row, word)) };
    }),
  );
}

function parseChange(row: Resource, word: string): Change {
  const [, text, json, how = "grow"] = /^([^=:]+)(?:=(.+)|:(repeat|lengthen))?$/.exec(word)!;
  const path = parsePath(row, text);
  return json === undefined ? { how: how as "grow", path } : { how: "set", path, json };
}

/** True if the case has a list or map whose size can vary. */
export function hasItems({ subjects }: Case): boolean {
  return subjects.some(({ changes }) =>
    changes.some(({ how }) => how === "grow" || how === "repeat")
  );
}
