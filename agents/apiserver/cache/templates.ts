/**
 * Objects that are created with the same managed fields are usually instances of one template. A new
 * one shares its equal parts with the last.
 */
import { type DocumentForms, formsOf } from "../../api/field_documents.ts";
import type { KubeObject } from "../../api/meta.ts";
import { shareParts } from "../../api/shared_parts.ts";
import type { ResourceCache } from "./resource_cache.ts";

/** @param draft of a create; only members of its metadata can be replaced afterwards */
export function shareWithTemplate(cache: ResourceCache, draft: KubeObject): void {
  const key = fieldFormsOf(draft)?.createdKey;
  const model = key ? cache.get(key)?.draft : null;
  if (model) shareParts(draft, model);
}

/** Called after a create was stored. */
export function rememberTemplate(key: string, created: KubeObject): void {
  const forms = fieldFormsOf(created);
  if (forms !== undefined) forms.createdKey = key;
}

function fieldFormsOf(object: KubeObject): DocumentForms | undefined {
  return formsOf(object.metadata.managedFields?.[0]?.fieldsV1);
}
