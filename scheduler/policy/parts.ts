/** The pods of a job by their templates. */
import type { PodRow } from "../rows/pod_row.ts";

export function groupByTemplate(pods: readonly PodRow[]): readonly (readonly PodRow[])[] {
  if (pods.every(({ template }) => template === pods[0].template)) return [pods];
  return [...Map.groupBy(pods, ({ template }) => template).values()];
}

/** @returns a text that is equal for jobs with equal demands */
export function keyOf(pods: readonly PodRow[]): string {
  let key = "";
  for (const same of groupByTemplate(pods)) key += `${same[0].template.id}*${same.length} `;
  return key;
}
