/**
 * The nftables data plane: each change is one atomic transaction. It does not list the kernel's
 * rules, which is slow and fails if another version of nft has written some.
 */
import type { DataPlane, NodeNetwork, ServiceChanges } from "../data_plane.ts";
import { formatBaseTable } from "./base_table.ts";
import { changesOf, FAMILIES, openRuleWriter, type RuleWriter } from "./rule_writer.ts";
import { Ruleset } from "./ruleset.ts";

/**
 * Without permission for the C library (`--allow-ffi`), `nft` makes all changes.
 * @param namespace name of the network namespace, as for `ip netns`; null = this process's
 */
export function openNftables(namespace: string | null = null): NftablesDataPlane {
  return new NftablesDataPlane(openRuleWriter(namespace));
}

export class NftablesDataPlane implements DataPlane {
  readonly #writer: RuleWriter;
  readonly #rulesets = new Map(FAMILIES.map((family) => [family, new Ruleset(family)]));

  constructor(writer: RuleWriter) {
    this.#writer = writer;
  }

  async replace(node: NodeNetwork, services: ServiceChanges): Promise<void> {
    const changes = changesOf(this.#rulesets, (ruleset) => ruleset.replace(services));
    const base = FAMILIES.map((family) => formatBaseTable(family, node)).join("");
    await this.#writer.replace(base, changes);
  }

  async change(services: ServiceChanges): Promise<void> {
    await this.#writer.change(changesOf(this.#rulesets, (ruleset) => ruleset.change(services)));
  }

  lost(): Promise<readonly string[]> {
    return this.#writer.lost();
  }

  close(): Promise<void> {
    return this.#writer.close();
  }
}
