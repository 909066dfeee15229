/**
 * Builds the command of the npm package into `dist/`, and its libraries as JavaScript with types.
 * npm runs it before it packs, and when it installs from a git URL.
 */
import { join } from "node:path";
import { bundleCommand } from "./bundle_command.ts";
import { buildLibraries } from "./libraries/build_libraries.ts";

const ROOT = join(import.meta.dirname!, "../..");

await buildLibraries(ROOT, join(ROOT, "dist"));
await bundleCommand(ROOT);
