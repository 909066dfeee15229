/** The pods of a job by their templates. */
import type { PodRow, PodTemplate } from "../../rows/pod_row.ts";

/** A `Map` finds a string faster if it has been used as a key before. */
const SINGLE_KEYS = new WeakMap<PodTemplate, { readonly prefix: string; readonly key: string }>();

export function groupByTemplate(pods: readonly PodRow[]): readonly (readonly PodRow[])[] {
  if (pods.every(({ template }) => template === pods[0].template)) return [pods];
  return [...Map.groupBy(pods, ({ template }) => template).values()];
}

/** @returns a text that is equal for jobs with equal demands */
export function keyOf(pods: readonly PodRow[], prefix = ""): string {
  const { template } = pods[0];
  if (pods.length === 1) {
    let known = SINGLE_KEYS.get(template);
    if (known?.prefix !== prefix) {
      SINGLE_KEYS.set(template, known = { prefix, key: `${prefix} ${template.id}` });
    }
    return known.key;
  }
  let key = `${prefix} `;
  for (const same of groupByTemplate(pods)) key += `${same[0].template.id}*${same.length} `;
  return key;
}
