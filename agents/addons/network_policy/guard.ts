/**
 * Keeps isolated pods closed while the table of the policies is missing. That table marks the packets
 * that it has checked; a guard drops the others. It survives `nft flush ruleset`, and ends with this
 * process.
 */
import { namespacePrefix } from "../../machine/netlink/namespace.ts";
import { mustRun } from "../../machine/program.ts";
import { openGuardChain } from "./guard_chain.ts";
import { openGuardTable } from "./guard_table.ts";
import type { Guard } from "./render_policies.ts";

/**
 * Before 1.1.0, `nft --json` reads freed memory when it lists a table with one flag, and the guard's
 * table has one. A machine with such an `nft` gets that table only if legacy iptables fails.
 * Source: `table_flags_json` in src/json.c of nftables.
 * @param namespace network namespace of `ip netns`; null = this process's
 */
export async function openGuard(namespace: string | null = null): Promise<Guard> {
  const table = openGuardTable(namespace);
  if (!/ v(0|1\.0)\./.test(await mustRun(["nft", "--version"]))) return table;
  let guard = openGuardChain(namespacePrefix(namespace));
  return {
    set: (isolated) =>
      guard.set(isolated).catch(async (error) => {
        if (guard === table) throw error;
        await guard.close();
        guard = table;
        await guard.set(isolated);
      }),
    close: () => guard.close(),
  };
}
