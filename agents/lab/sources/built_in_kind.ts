/** PURE. Distinguishes built-in kinds from custom ones of the same name, such as Volcano's Job. */
import type { KubeObject } from "../../api/meta.ts";
import { resources } from "../../api/resources.ts";

/** Old manifests have Deployments in `extensions`. */
const GROUPS: ReadonlySet<string> = new Set(["extensions", ...resources.map(({ group }) => group)]);

/** @returns "" for a kind of a custom group */
export function builtInKindOf(
  { apiVersion, kind = "" }: Pick<KubeObject, "apiVersion" | "kind">,
): string {
  return GROUPS.has(String(apiVersion).split("/").at(-2) ?? "") ? kind : "";
}
