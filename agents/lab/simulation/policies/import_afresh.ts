/** Imports a module again, so that it has none of the state of earlier imports. */
import { type LoadFnOutput, registerHooks } from "node:module";

let imports = 0;
/** Contents by URL: a file that is edited during an experiment must not change its later runs. */
const loaded = new Map<string, LoadFnOutput>();

/**
 * Evaluates a module and the files that it imports by path; packages are evaluated only once.
 * Modules can't be unloaded, so each copy stays in memory.
 */
export async function importAfresh<Module>(url: string): Promise<Module> {
  // Only an import without hooks fetches packages, and names missing files.
  await import(url);
  const query = `?copy=${++imports}`;
  const hooks = registerHooks({
    resolve(specifier, context, next) {
      if (!context.parentURL?.endsWith(query)) return next(specifier, context);
      if (!/^(\.{0,2}\/|file:)/.test(specifier)) {
        // `next` knows no import map.
        return { url: import.meta.resolve(specifier), shortCircuit: true };
      }
      return { url: next(specifier, context).url + query, shortCircuit: true };
    },
    load(url, context, next) {
      if (!url.endsWith(query)) return next(url, context);
      const file = url.slice(0, -query.length);
      const known = loaded.get(file) ?? next(url, context);
      loaded.set(file, known);
      return { ...known, shortCircuit: true };
    },
  });
  try {
    return await import(url + query);
  } catch (error) {
    throw new Error(String((error as Error)?.message ?? error).replaceAll(query, ""));
  } finally {
    hooks.deregister();
  }
}
