/** PURE. Decodes the values of a Secret as text. */
import type { KubeObject } from "../../api/meta.ts";

/** @returns "" for a missing value or invalid base64 */
export function secretText(secret: KubeObject, name: string): string {
  try {
    return atob(secret.data?.[name] ?? "");
  } catch {
    return "";
  }
}
