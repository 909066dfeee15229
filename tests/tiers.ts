/** The tiers of tests. A file's directory decides its tier, and states what the file needs. */

/** Each tier can use all that the earlier ones need. */
export const TIERS = ["unit", "suites", "clients", "node", "machine", "soak"] as const;

export type Tier = typeof TIERS[number];

export const TIER_CONTENTS: Readonly<Record<Tier, string>> = {
  unit: "unit tests and one cluster; needs only Deno",
  suites: "format, lint, types, fault simulations, advisories, released APIs; needs only Deno",
  clients: "kubectl, etcd, Helm, Chromium and Kubernetes' own servers; needs no root",
  node: "container runtimes and networks; needs root",
  machine: "archives, installation, upgrades and QEMU; needs root and a git clone",
  soak: "all seeds, long scenarios, planted bugs, all benches; needs root; not part of `all`",
};

/** A soak repeats the tiers whose tests have a full size, or more runtimes. */
export const SOAKED: readonly Tier[] = ["unit", "suites", "clients", "node", "soak"];

/** The directories of the tier `suites`. Each later tier has one with its name. */
const SUITES: readonly string[] = [
  "bench/",
  ...["tests/sim/", "tests/control_plane/", "tests/scheduling/", "tests/extremes/"],
  ...["tests/advisories/", "tests/tls_clients/", "tests/released/"],
  ...["tests/compare/", "tests/conformance/", "tests/planted/"],
];

/** PURE. @param path relative to the project's root */
export function tierOf(path: string): Tier {
  if (SUITES.some((directory) => path.startsWith(directory))) return "suites";
  return TIERS.find((tier) => path.startsWith(`tests/${tier}/`)) ?? "unit";
}

/** PURE. True if tests of `tier` can use what `other` needs. */
export function includesTier(tier: Tier, other: Tier): boolean {
  return TIERS.indexOf(tier) >= TIERS.indexOf(other);
}

/** PURE. True if its tests start no other programs; they share processes, and need no isolation. */
export function needsOnlyDeno(tier: Tier): boolean {
  return !includesTier(tier, "clients");
}

/** PURE. True for a file with time limits, which runs while no other file does. */
export function runsAlone(path: string): boolean {
  return path.endsWith("_alone_test.ts");
}

/** PURE. True for a name in `TIERS`. */
export function isTier(name: string): name is Tier {
  return TIERS.some((tier) => tier === name);
}
