/**
 * Converts objects between their storage version and the requested version. Webhooks are called
 * elsewhere; their results are cached by object.
 * Source: apiextensions-apiserver's apiserver/conversion (v1.36).
 */
import type { CustomResourceDefinition } from "../../api/kinds/extensions/custom_resource_definition.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { copyJson, deepFreeze } from "../../api/json_values.ts";
import { dropNulls, hasDefaults, pruneObject, type Schema, setDefaults } from "./schema/prune.ts";

/** Conversion between a definition's versions, other than changing `apiVersion`. */
export interface Conversion {
  /** The object as converted by a webhook; undefined if none was called. */
  converted(object: KubeObject, apiVersion: string): KubeObject | undefined;
}

const NO_WEBHOOK: Conversion = { converted: () => undefined };

interface Parts {
  readonly definition: CustomResourceDefinition;
  readonly version: { readonly name: string };
  readonly schema: Schema;
  readonly conversion: Conversion;
}

/** @returns undefined if objects are stored as they are served */
export function storedAsOf(parts: Parts): Resource["storedAs"] {
  const { definition, version, schema } = parts;
  const { group, versions } = definition.spec!;
  const storage = versions.find((row) => row.storage)!.name;
  const stored = definition.status?.storedVersions ?? [];
  const isPlain = storage === version.name && stored.length === 1 && stored[0] === storage &&
    (definition.metadata.generation ?? 1) === 1;
  if (isPlain) return undefined;
  const shown = new WeakMap<KubeObject, KubeObject>();
  const apiVersion = `${group}/${version.name}`;
  const callsWebhook = definition.spec!.conversion?.strategy === "Webhook";
  const conversion = callsWebhook ? parts.conversion : NO_WEBHOOK;
  const schemas = new Map(versions.map(({ name, schema }) => [
    `${group}/${name}`,
    (schema?.openAPIV3Schema ?? { type: "object" }) as Schema,
  ]));
  return {
    group,
    version: storage,
    plural: definition.spec!.names.plural,
    fromStored: (object) => {
      const known = shown.get(object);
      if (known !== undefined) return known;
      const changed = conversion.converted(object, apiVersion);
      const made = copyJson(changed ?? object);
      // Defaults are those of the version that the object is stored in.
      if (changed === undefined) fillDefaults(schemas.get(object.apiVersion!) ?? schema, made);
      made.apiVersion = apiVersion;
      pruneObject(schema, made);
      // An object that the webhook has not converted yet is returned unchanged, and not cached.
      const isFinal = !callsWebhook || changed !== undefined || object.apiVersion === apiVersion;
      if (isFinal) shown.set(object, made);
      return deepFreeze(made);
    },
    toStored: (object) => {
      const changed = conversion.converted(object, `${group}/${storage}`);
      if (changed !== undefined) return changed;
      const storedSchema = schemas.get(`${group}/${storage}`)!;
      const kept = { ...object, apiVersion: `${group}/${storage}` };
      if (version.name === storage || !hasDefaults(storedSchema)) return kept;
      const made = copyJson(kept);
      fillDefaults(storedSchema, made);
      return made;
    },
  };
}

function fillDefaults(schema: Schema, object: KubeObject): void {
  if (!hasDefaults(schema)) return;
  dropNulls(schema, object);
  setDefaults(schema, object);
}
