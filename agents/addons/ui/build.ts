/**
 * Bundles the browser code of the web UI: `deno run -A agents/addons/ui/build.ts`. The result is committed,
 * so that users need no build step; a test compares it with the sources.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";

const HERE = import.meta.dirname!;
const ROOT = join(HERE, "../../..");
export const ASSETS = join(HERE, "assets");

/** Each bundle with its first source file. */
export const BUNDLES: Readonly<Record<string, string>> = {
  "app.js": "app/main.tsx",
  /** Loaded when a page needs the scheduler. */
  "scheduler.js": "scheduling/worker.ts",
  /** Loaded when a page shows an object's text. */
  "editor.js": "editor/main.ts",
  "terminal.js": "terminal/main.ts",
};

/** Errors: rejects with the messages of the bundler. */
export async function bundleUi(directory: string): Promise<void> {
  const importMap = await Deno.makeTempFile({ suffix: ".json" });
  await Deno.writeTextFile(importMap, JSON.stringify({ imports: await importsOfBrowser() }));
  for (const [name, source] of Object.entries(BUNDLES)) {
    const { success, stderr } = await new Deno.Command(Deno.execPath(), {
      args: [
        ...["bundle", "--quiet", "--platform=browser", "--minify", "--import-map", importMap],
        // Otherwise a new release of an indirect dependency would change the bundles.
        ...["--lock=deno.lock", "--frozen-lockfile"],
        ...["-o", join(directory, name), join(HERE, source)],
      ],
      cwd: ROOT,
    }).output();
    if (!success) throw new Error(new TextDecoder().decode(stderr));
  }
  await Deno.remove(importMap);
}

/** The project's packages; the table of resources is replaced, see `scheduling/resource_names.ts`. */
async function importsOfBrowser(): Promise<Readonly<Record<string, string>>> {
  const { scopes } = JSON.parse(await Deno.readTextFile(join(ROOT, "deno.json")));
  const urlOf = (path: string) => pathToFileURL(join(ROOT, path)).href;
  return {
    ...scopes["./"],
    [urlOf("agents/api/resources.ts")]: urlOf("agents/addons/ui/scheduling/resource_names.ts"),
  };
}

if (import.meta.main) await bundleUi(ASSETS);
