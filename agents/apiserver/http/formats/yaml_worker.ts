/** The thread on which long YAML is read. Responds in the order of the requests. */
import { type ParsedYaml, parseYaml } from "../../../api/text/yaml.ts";
import { BODY_LIMIT_BYTES } from "../../body_limit.ts";
import { serveRequests } from "../../../../store/base/threads/requests.ts";

export type YamlResponse =
  | { readonly kind: "value"; readonly json: string; readonly duplicates: readonly string[] }
  /** The aliases expand to more than the limit for a request. */
  | { readonly kind: "tooLarge" }
  | { readonly kind: "malformed"; readonly message: string };

serveRequests(read);

function read(text: string): YamlResponse {
  let parsed: ParsedYaml;
  try {
    parsed = parseYaml(text);
  } catch (error) {
    return { kind: "malformed", message: (error as Error).message };
  }
  const { duplicates, value } = parsed;
  if (lengthOf(value) > BODY_LIMIT_BYTES) return { kind: "tooLarge" };
  return { kind: "value", json: JSON.stringify(value), duplicates };
}

/** Letters in all texts of a value. */
function lengthOf(value: unknown): number {
  if (typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 1;
  let length = 0;
  for (const [name, inner] of Object.entries(value)) length += name.length + lengthOf(inner);
  return length;
}
