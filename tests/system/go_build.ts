/** Compiles programs that use client-go. Its packages are compiled once per machine and mode. */
import { join } from "node:path";
import { projectRoot } from "../source_tree.ts";
import { run } from "./cluster.ts";
import { requireTool } from "./tools.ts";

/**
 * @param mode "fast build" omits optimisation, for programs that run for seconds
 * @returns the path of the program
 * Errors: rejects with the compiler's messages.
 */
export async function buildGo(
  name: string,
  sources: readonly string[],
  mode: "fast build" | "optimised",
): Promise<string> {
  const directory = join(projectRoot(), ".tools/go-client");
  const isOptimised = mode === "optimised";
  const program = join(directory, isOptimised ? `${name}_optimised` : name);
  const env = {
    GOROOT: join(directory, "usr/lib/go-1.24"),
    GOPATH: join(directory, "usr/share/gocode"),
    GOCACHE: join(directory, "cache"),
    GO111MODULE: "off",
    GOTOOLCHAIN: "local",
    CGO_ENABLED: "0",
    // The compiler otherwise spends much of its time on garbage collection.
    GOGC: "400",
    GOMAXPROCS: isOptimised ? "" : "1",
  };
  const flags = isOptimised ? [] : ["-gcflags=all=-N -l -dwarf=false", "-ldflags=-s -w"];
  const args = ["build", ...flags, "-o", program, ...sources];
  const { code, stderr } = await run(requireTool("go-client"), args, { env });
  if (code !== 0) throw new Error(`failed to compile ${name}:\n${stderr}`);
  return program;
}

/** The same for all Go files of a directory. */
export function buildGoDirectory(
  name: string,
  directory: string,
  mode: "fast build" | "optimised",
): Promise<string> {
  const sources = [...Deno.readDirSync(directory)].filter(({ name }) => name.endsWith(".go"));
  return buildGo(name, sources.map(({ name }) => join(directory, name)).sort(), mode);
}
