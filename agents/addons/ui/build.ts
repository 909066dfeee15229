/**
 * Bundles the pages of the web UI: `deno run -A agents/addons/ui/build.ts`. The result is committed,
 * so that users need no build step; a test compares it with the sources.
 */
import { join } from "node:path";
import { bundleForBrowser } from "../../machine/browser_bundle.ts";

export const ASSETS = join(import.meta.dirname!, "assets");

/** Each committed bundle with its first source file. */
export const BUNDLES: Readonly<Record<string, string>> = {
  "app.js": "agents/addons/ui/app/main.tsx",
  /** Loaded when a page shows an object's text. */
  "editor.js": "agents/addons/ui/editor/main.ts",
  "yaml.js": "agents/addons/ui/yaml/main.ts",
  "terminal.js": "agents/addons/ui/terminal/main.ts",
};

/** @returns the paths of the bundled sources. Errors: rejects with the messages of the bundler. */
export async function bundleUi(directory: string): Promise<readonly string[]> {
  const all: string[] = [];
  for (const [name, entry] of Object.entries(BUNDLES)) {
    const { script, sources, styles } = await bundleForBrowser(entry, ["--lock=deno.lock"]);
    const path = join(directory, name);
    await Deno.writeTextFile(path, script);
    if (styles !== null) await Deno.writeTextFile(path.replace(/js$/, "css"), styles);
    all.push(...sources);
  }
  return all;
}

if (import.meta.main) await bundleUi(ASSETS);
