/** PURE. The fields of the built-in kinds and of one custom resource, from the field tables. */
import type { Resource } from "../../agents/api/resource.ts";
import { resources } from "../../agents/api/resources.ts";
import { type Field, mustTypeInfo, type TypeInfo } from "../../agents/api/schema/fields.ts";
import { typeOf, WIDGET } from "./custom.ts";

export interface Step {
  readonly owner: TypeInfo;
  readonly field: Field;
}

/** From an object down to a field, through the first item of each list or map. */
export type Path = readonly Step[];

/** A type is swept under the first kind that has it; these come first. */
const FIRST = ["Pod", "PersistentVolumeClaim", "Job", "ValidatingWebhookConfiguration"];
/** Each field of such a type has readers of its own, so its lists and maps are swept for each. */
const CONTEXTUAL = ["LabelSelector", "NodeSelector"];

/** The kinds that clients create and the store keeps. */
export const KINDS: readonly Resource[] = [...resources, WIDGET]
  .filter(({ verbs }) => verbs.includes("create") && verbs.includes("delete"))
  .toSorted((left, right) => rankOf(left) - rankOf(right));

function rankOf({ kind }: Resource): number {
  return FIRST.includes(kind) ? FIRST.indexOf(kind) : FIRST.length;
}

/** `Pod`; with group and version for the second row of a kind, as in `Event.events.k8s.io/v1`. */
export function nameOf(row: Resource): string {
  const isFirst = KINDS.find(({ kind }) => kind === row.kind) === row;
  return isFirst ? row.kind : `${row.kind}.${row.group}/${row.version}`;
}

export function formatPath(path: Path): string {
  return path.map(({ field }) => field.name).join(".");
}

/** Errors: throws if the kind has no such field. */
export function parsePath(row: Resource, text: string): Path {
  let typeName = row.typeName;
  return text.split(".").map((name) => {
    const owner = typeOf(typeName);
    const field = owner.byName.get(name);
    if (field === undefined) throw new Error(`${row.kind} has no field ${text}`);
    typeName = field.ref;
    return { owner, field };
  });
}

/** One path to each field of each type. */
export function allFields(): Map<Resource, Path[]> {
  const seen = new Set<string>();
  function* walk(typeName: string, above: Path): Generator<Path> {
    const owner = typeOf(typeName);
    const isNew = !seen.has(typeName);
    if (!isNew && !CONTEXTUAL.includes(owner.name)) return;
    seen.add(typeName);
    // A regular container can have more fields than an init container.
    const fields = [...owner.byName.values()];
    const first = fields.filter(({ name }) => name === "containers");
    for (const field of new Set([...first, ...fields])) {
      if (field.number === 0) continue;
      const path = [...above, { owner, field }];
      yield path;
      if (field.kind === "message" && !mustTypeInfo(field.ref).wrapped) {
        yield* walk(field.ref, path);
      }
    }
  }
  return new Map(KINDS.map((row) => [row, [...walk(row.typeName, [])]]));
}
