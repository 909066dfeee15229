/** The tiers of tests. A file's directory decides its tier, and states what the file needs. */

/** Each tier can use all that the earlier ones need. */
export const TIERS = ["unit", "clients", "node", "machine", "soak"] as const;

export type Tier = typeof TIERS[number];

export const TIER_CONTENTS: Readonly<Record<Tier, string>> = {
  unit: "format, lint, types, unit tests, simulations and one cluster; needs only Deno",
  clients: "kubectl, etcd, Helm, Chromium and Kubernetes' own servers; needs no root",
  node: "container runtimes and networks; needs root",
  machine: "archives, installation, upgrades and QEMU; needs root and a git clone",
  soak: "all seeds, planted bugs and all benches; needs root, and is not part of `all`",
};

/** PURE. @param path relative to the project's root */
export function tierOf(path: string): Tier {
  return TIERS.find((tier) => path.startsWith(`tests/${tier}/`)) ?? "unit";
}

/** PURE. True if tests of `tier` can use what `other` needs. */
export function includesTier(tier: Tier, other: Tier): boolean {
  return TIERS.indexOf(tier) >= TIERS.indexOf(other);
}

/** PURE. True for a file with time limits, which runs while no other file does. */
export function runsAlone(path: string): boolean {
  return path.endsWith("_alone_test.ts");
}

/** PURE. True for a name in `TIERS`. */
export function isTier(name: string): name is Tier {
  return TIERS.some((tier) => tier === name);
}
