/** YAML as the API server reads and writes it, for the pages that show or take an object's text. */
import { parseYaml } from "../../../api/text/yaml.ts";

export { formatYaml } from "../../../api/text/yaml.ts";
export { manifestsIn } from "./manifests.ts";

/** Errors: throws SyntaxError, also for a key that a map has twice. */
export function parseStrictYaml(text: string): unknown {
  const { duplicates, value } = parseYaml(text);
  if (duplicates.length > 0) throw new SyntaxError(duplicates.join("; "));
  return value;
}
