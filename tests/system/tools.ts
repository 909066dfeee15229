/** Tests that use real programs. `deno task tools` installs these. */
import { relative } from "node:path";
import { fileURLToPath } from "node:url";
import { projectRoot } from "../source_tree.ts";
import { includesTier, type Tier, tierOf } from "../tiers.ts";
import { describeMissing, type Tool, toolPath, TOOLS } from "../tools/table.ts";

export { type Tool, toolPath };

/** The tools that a test can need; "root" means that it must run as root. */
export type Need = Tool | "root";

/** @returns the tool's path. Errors: throws with the command that installs it. */
export function requireTool(tool: Tool): string {
  const path = toolPath(tool);
  if (path === null) throw new Error(describeMissing([tool]));
  return path;
}

/** Errors: throws if this machine, or the tier of the running file, does not provide it. */
function checkNeed(need: Need): void {
  const own = tierOf(relative(projectRoot(), fileURLToPath(Deno.mainModule)));
  const first: Tier = need === "root" ? "node" : TOOLS[need].tier;
  if (!includesTier(own, first)) {
    throw new Error(`the tier ${own} does not provide ${need}: move this test to tests/${first}/`);
  }
  if (need !== "root") requireTool(need);
  else if (Deno.uid() !== 0) throw new Error("this test has to run as root");
}

/**
 * A test that needs real programs. It fails if one is missing.
 * @param needs the tools it calls, and whether it must be root
 */
export function systemTest(
  name: string,
  needs: readonly Need[],
  run: (context: Deno.TestContext) => void | Promise<void>,
): void {
  Deno.test({
    name,
    // Each test closes its own child processes and sockets.
    sanitizeOps: false,
    sanitizeResources: false,
    fn: async (context) => {
      needs.forEach(checkNeed);
      const failures: unknown[] = cleanupFailures = [];
      try {
        await run(context);
      } catch (error) {
        failures.unshift(error);
      }
      cleanupFailures = null;
      for (const later of failures.slice(1)) console.log("Also failed:", later);
      if (failures.length > 0) throw failures[0];
    },
  });
}

/** Failures of `checkStop` in the running system test; null outside of one. */
let cleanupFailures: unknown[] | null = null;

/**
 * Stops a process, which must exit with 0. For `finally` blocks: a system test fails only when it
 * ends, so that this failure does not replace an earlier one.
 */
export async function checkStop(
  process: {
    stop(): Promise<number | null>;
    readonly printed?: () => string;
    readonly log?: string;
  },
): Promise<void> {
  try {
    const code = await process.stop();
    const output = process.printed?.() ?? process.log ?? "";
    if (code !== 0) throw new Error(`exit code ${code} after:\n${output.slice(-4_000)}`);
  } catch (error) {
    if (cleanupFailures === null) throw error;
    cleanupFailures.push(error);
  }
}
