/**
 * PURE. Ownership of the replica count, seen from the object and from its Scale:
 * metadata.managedFields of both. The ownership of other fields is unchanged.
 * Source: apimachinery's util/managedfields/scalehandler.go (v1.36).
 */
import type { ManagedFieldsEntry } from "../../../api/meta.ts";
import {
  difference,
  type FieldSet,
  intersection,
  isEmptySet,
  parseFields,
} from "../../../api/patch/apply/field_set.ts";
import {
  formatManagers,
  type Managed,
  managerId,
  parseManagers,
} from "../../../api/patch/apply/managers.ts";

type Entries = readonly ManagedFieldsEntry[] | undefined;

/** The scaled object. */
export interface ScaledParent {
  readonly managedFields: Entries;
  readonly apiVersion: string;
  /** Names from the root to the replica count, in an API version. */
  readonly pathIn: (apiVersion: string) => readonly string[];
}

const SCALE_VERSION = "autoscaling/v1";
const REPLICAS = setOf(["spec", "replicas"]);

function setOf(path: readonly string[]): FieldSet {
  const fields = path.reduceRight((inner, name) => ({ [`f:${name}`]: inner }), {});
  return parseFields(fields)!;
}

const owns = ({ fields }: Managed, set: FieldSet) => !isEmptySet(intersection(fields, set));

/** Managers of the object's replica count, as managers of the Scale. */
export function managersOfScale({ managedFields, pathIn }: ScaledParent): Entries {
  const owners = [...parseManagers(managedFields)?.values() ?? []]
    .filter((managed) => owns(managed, setOf(pathIn(managed.apiVersion))))
    .map((managed) => ({ ...managed, apiVersion: SCALE_VERSION, fields: REPLICAS }));
  return formatManagers(new Map(owners.map((managed) => [managerId(managed), managed])));
}

/**
 * The object's managers after its Scale was written.
 *
 * The identity of a manager of updates includes the version, which differs between object and Scale.
 * Such a manager gets a second entry with the replica count alone, without a time, and the next write
 * of the object merges both by keeping the later one. Upstream does the same, and clients see it: an
 * apply of the Scale with the current count takes the field from the updater that created the object.
 */
export function managersOfParent(parent: ScaledParent, scaleManagers: Entries): Entries {
  const ofScale = parseManagers(scaleManagers) ?? new Map<string, Managed>();
  const managers = new Map<string, Managed>();
  for (const [id, managed] of parseManagers(parent.managedFields) ?? []) {
    const replicas = setOf(parent.pathIn(managed.apiVersion));
    if (!owns(managed, replicas) || ofScale.delete(id)) {
      managers.set(id, managed);
      continue;
    }
    const fields = difference(managed.fields, replicas);
    if (!isEmptySet(fields)) managers.set(id, { ...managed, fields });
  }
  const replicas = setOf(parent.pathIn(parent.apiVersion));
  for (const [id, managed] of ofScale) {
    if (!owns(managed, REPLICAS)) continue;
    managers.set(id, { ...managed, apiVersion: parent.apiVersion, fields: replicas, time: "" });
  }
  return formatManagers(managers);
}
