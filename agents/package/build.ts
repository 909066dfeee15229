/**
 * Builds the command of the npm package into `dist/`, and its libraries as JavaScript with types.
 * npm runs it before it packs, and when it installs from a git URL.
 */
import { join } from "node:path";
import ts from "typescript";
import { bundleCommand } from "./bundle_command.ts";
import { run } from "./files.ts";
import { LIBRARIES } from "./libraries.ts";

const ROOT = join(import.meta.dirname!, "../..");
const OUTPUT = join(ROOT, "dist");

async function bundle(name: string, entry: string): Promise<void> {
  const flags = ["--quiet", "--platform=deno", "-o", join(OUTPUT, `${name}.js`)];
  await run([Deno.execPath(), "bundle", ...flags, entry], ROOT);
}

/** One type file next to each source, and one per library that re-exports it. */
function writeTypes(): void {
  const program = ts.createProgram(Object.values(LIBRARIES).map((entry) => join(ROOT, entry)), {
    target: ts.ScriptTarget.ESNext,
    module: ts.ModuleKind.ESNext,
    moduleResolution: ts.ModuleResolutionKind.Bundler,
    allowImportingTsExtensions: true,
    declaration: true,
    emitDeclarationOnly: true,
    // `deno check` has done that.
    noCheck: true,
    types: [],
    rootDir: ROOT,
    outDir: join(OUTPUT, "types"),
  });
  program.emit();
  for (const [name, entry] of Object.entries(LIBRARIES)) {
    const source = `./types/${entry.replace(/\.ts$/, ".d.ts")}`;
    Deno.writeTextFileSync(join(OUTPUT, `${name}.d.ts`), `export * from "${source}";\n`);
  }
}

await Deno.mkdir(OUTPUT, { recursive: true });
for (const [name, entry] of Object.entries(LIBRARIES)) await bundle(name, entry);
writeTypes();
await bundleCommand(ROOT);
