/**
 * Lets a component drop the parts of objects that it does not read, as client-go's transforms do.
 * `managedFields` are cut out of the text, because they take most of the time of parsing a pod.
 */
import type { KubeObject } from "../../api/meta.ts";

/**
 * Clears members of a newly parsed object, which has no `managedFields`. Also called for bookmarks,
 * which have only metadata.
 */
export type Trimmer = (object: KubeObject) => void;

/** Can't be part of a string, where its quotes would be escaped. */
const MEMBER = ',"managedFields":[';
/** The rest of an array without nested arrays. */
const REST = /[^"[\]]*(?:"[^"\\]*(?:\\.[^"\\]*)*"[^"[\]]*)*\]/y;

/** @returns JSON without its first member `managedFields`, if that has the usual form */
export function cutManagedFields(text: string): string {
  const start = text.indexOf(MEMBER);
  if (start < 0) return text;
  REST.lastIndex = start + MEMBER.length;
  return REST.test(text) ? text.slice(0, start) + text.slice(REST.lastIndex) : text;
}

export function trimObject(object: KubeObject, trimmer: Trimmer): void {
  const metadata: { managedFields?: unknown } = object.metadata;
  if (metadata.managedFields !== undefined) metadata.managedFields = undefined;
  trimmer(object);
}
