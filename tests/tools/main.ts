/** `deno task tools`: installs the programs that a tier of tests needs. */
import { parseArgs } from "node:util";
import { isTier, type Tier } from "../tiers.ts";
import { installFromConda, installPackages, unpackFromDebian } from "./install.ts";
import { describeMissing, missingTools, type Source, TOOLS, TOOLS_DIRECTORY } from "./table.ts";

const USAGE = `deno task tools [--system] [TIER]: install the programs that tests and benches need

  TIER       clients, node, machine or soak; each includes the earlier ones (default: soak)
  --system   also install missing packages into this system with apt-get; needs root

Without --system, only the directory .tools changes. That needs apt-get, dpkg and Debian's keyring
for Debian's packages, and micromamba for those of conda-forge.`;

/** @returns the exit code */
async function install(tier: Tier, isSystem: boolean): Promise<number> {
  const sources: Source[] = [
    ...new Set(missingTools(tier).flatMap((one) => TOOLS[one].source ?? [])),
  ];
  const packages = new Set(sources.flatMap((one) => one.kind === "system" ? one.packageName : []));
  const debian = sources.filter((one) => one.kind === "debian");
  await Deno.mkdir(TOOLS_DIRECTORY, { recursive: true });
  if (isSystem && packages.size > 0) await installPackages([...packages]);
  if (debian.length > 0) await unpackFromDebian(debian);
  for (const one of sources) if (one.kind === "conda") await installFromConda(one);
  const left = missingTools(tier);
  if (left.length === 0) {
    console.log(`all programs of the tier ${tier} are installed`);
    return 0;
  }
  console.error(`${describeMissing(left)}\nor install these packages: ${[...packages].join(" ")}`);
  return 1;
}

async function main(): Promise<number> {
  const flag = { type: "boolean", default: false } as const;
  const options = { system: flag, help: flag };
  const { values, positionals } = parseArgs({ args: Deno.args, options, allowPositionals: true });
  const [name = "soak", ...others] = positionals;
  const tier = name === "all" ? "machine" : name;
  if (values.help || !isTier(tier) || others.length > 0) {
    console.log(USAGE);
    return values.help ? 0 : 2;
  }
  if (values.system && Deno.uid() !== 0) {
    throw new Error("--system installs packages with apt-get: run it as root");
  }
  return await install(tier, values.system);
}

try {
  Deno.exit(await main());
} catch (error) {
  console.error(`tools: ${error instanceof Error ? error.message : error}`);
  Deno.exit(1);
}
