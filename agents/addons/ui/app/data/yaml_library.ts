/** Loads the YAML library when a page needs it. */
import { useEffect, useState } from "preact/hooks";
import type * as library from "../../yaml/main.ts";

export type Yaml = typeof library;

/** A browser remembers a failed import, so the next attempt needs another URL. */
let query = "";

/** Errors: rejects with TypeError if the server can't be reached. */
export async function loadYaml(): Promise<Yaml> {
  try {
    return await import(new URL(`yaml.js${query}`, location.href).href);
  } catch (error) {
    query = `?${Date.now()}`;
    throw error;
  }
}

/** @returns null until it is loaded. Errors: throws if it can't be, for the enclosing `Part`. */
export function useYaml(): Yaml | null {
  const [yaml, setYaml] = useState<Yaml | Error | null>(null);
  useEffect(() => {
    loadYaml().then(
      setYaml,
      () => setYaml(new Error("its code was not loaded; reload the page")),
    );
  }, []);
  if (yaml instanceof Error) throw yaml;
  return yaml;
}
