/** PURE. The objects in the text of the page Create. */
import { objectsIn } from "../../../api/text/manifest_objects.ts";
import { parseYaml } from "../../../api/text/yaml.ts";

/** An object of a file. */
export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly json: string;
}

/** Errors: throws with the line of the problem. */
export function manifestsIn(text: string): Manifest[] {
  const manifests = [...objectsIn("text", text)].map(({ line, object }) => {
    const { apiVersion, kind, metadata } = object;
    if (!apiVersion || !kind || !metadata?.name) {
      throw new Error(`line ${line}: the object needs apiVersion, kind and metadata.name`);
    }
    const { name, namespace = "" } = metadata;
    return { apiVersion, kind, name, namespace, json: JSON.stringify(object) };
  });
  let linesBefore = 0;
  for (const document of text.split(/^(?=---(?:\s|$))/m)) {
    const [duplicate] = duplicatesIn(document);
    if (duplicate) throw new Error(duplicate.replace(/\d+/, (line) => `${+line + linesBefore}`));
    linesBefore += document.split("\n").length - 1;
  }
  return manifests;
}

function duplicatesIn(document: string): readonly string[] {
  try {
    return parseYaml(document).duplicates;
  } catch {
    // A sequence of JSON objects, which programs write.
    return [];
  }
}
