/** Loads the YAML library when a page needs it. */
import { useEffect, useState } from "preact/hooks";
import type * as library from "../../yaml/main.ts";

export type Yaml = typeof library;

/** @returns null until it is loaded. Errors: throws if it can't be, for the enclosing `Part`. */
export function useYaml(): Yaml | null {
  const [yaml, setYaml] = useState<Yaml | Error | null>(null);
  useEffect(() => {
    const { href } = new URL("yaml.js", location.href);
    import(href).then(
      setYaml,
      () => setYaml(new Error("its code was not loaded; reload the page")),
    );
  }, []);
  if (yaml instanceof Error) throw yaml;
  return yaml;
}
