/** Installs tools: into `.tools/` without root, or into the system with apt-get. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type CondaSource, type DebianSource, onPath, TOOLS_DIRECTORY } from "./table.ts";

const MIRROR_VARIABLE = "BALSA_DEBIAN_MIRROR";

/** Errors: rejects with apt's message. */
export async function installPackages(packages: readonly string[]): Promise<void> {
  console.log(`installing into this system with apt-get: ${packages.join(" ")}`);
  await must("apt-get", ["update", "-q"]);
  await must("apt-get", ["install", "-qy", "--no-remove", "--no-install-recommends", ...packages]);
}

/** Errors: rejects with micromamba's message. */
export async function installFromConda({ directory, packageName }: CondaSource): Promise<void> {
  console.log(`installing ${packageName} of conda-forge into .tools/${directory}`);
  const target = join(TOOLS_DIRECTORY, directory);
  await must("micromamba", ["create", "-y", "-p", target, "-c", "conda-forge", packageName]);
}

/** Errors: rejects with apt's message. */
export async function unpackFromDebian(sources: readonly DebianSource[]): Promise<void> {
  const options = prepareSuites();
  await must("apt-get", [...options, "update", "-q", "--error-on=any"]);
  for (const { directory, packages: named, suite, isMeta = false } of sources) {
    const packages = isMeta
      ? await Promise.all(named.map((one) => meantBy(one, suite, options)))
      : named;
    // An interrupted installation leaves no part of a tool in its place.
    const stage = await Deno.makeTempDir({ dir: TOOLS_DIRECTORY, prefix: "download-" });
    try {
      const names = packages.map((name) => `${name}/${suite}`);
      await must("apt-get", [...options, "download", ...names], stage);
      const files = Array.from(Deno.readDirSync(stage), ({ name }) => name).sort();
      const more = files.length > 1 ? ` and ${files.length - 1} more` : "";
      console.log(`unpacking ${files[0]}${more} of ${suite} into .tools/${directory}`);
      for (const file of files) await must("dpkg", ["-x", file, "files"], stage);
      const target = join(TOOLS_DIRECTORY, directory);
      if (existsSync(target)) await Deno.remove(target, { recursive: true });
      await Deno.rename(join(stage, "files"), target);
    } finally {
      await Deno.remove(stage, { recursive: true });
    }
  }
}

/** @returns the first package on which a package without files depends */
async function meantBy(name: string, suite: string, options: readonly string[]): Promise<string> {
  const args = [
    ...options,
    "-o",
    `APT::Default-Release=${suite}`,
    "show",
    "--no-all-versions",
    name,
  ];
  const { stdout } = await new Deno.Command("apt-cache", { args }).output();
  const found = /^Depends: (\S+)/m.exec(new TextDecoder().decode(stdout))?.[1];
  if (found === undefined) {
    throw new Error(`apt-cache lists no dependencies of ${name} in ${suite}`);
  }
  return found;
}

/** A list of three suites of Debian, kept apart from the machine's own lists. */
function prepareSuites(): string[] {
  const directory = join(TOOLS_DIRECTORY, "apt");
  for (const name of ["lists/partial", "cache/archives/partial", "etc"]) {
    Deno.mkdirSync(join(directory, name), { recursive: true });
  }
  const sources = join(directory, "etc", "suites.sources");
  Deno.writeTextFileSync(
    sources,
    `Types: deb\nURIs: ${debianMirror()}\nSuites: bookworm trixie sid\nComponents: main\n` +
      `Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg\n`,
  );
  return [
    ["Dir::Etc::sourcelist", sources],
    ["Dir::Etc::sourceparts", "-"],
    ["Dir::Etc::preferences", "-"],
    ["Dir::Etc::preferencesparts", "-"],
    ["Dir::State::lists", join(directory, "lists")],
    // The machine's own packages must not affect the choice of versions.
    ["Dir::State::status", "/dev/null"],
    ["Dir::Cache", join(directory, "cache")],
    // Images of containers disable this file, and each call then parses all lists again.
    ["Dir::Cache::pkgcache", "pkgcache.bin"],
    ["Debug::NoLocking", "true"],
    ["APT::Sandbox::User", "root"],
  ].flatMap(([key, value]) => ["-o", `${key}=${value}`]);
}

/** By default, the mirror of this machine's own apt. Errors: throws when none is found. */
export function debianMirror(): string {
  const chosen = Deno.env.get(MIRROR_VARIABLE);
  if (chosen) return chosen;
  const files = ["/etc/apt/sources.list"];
  if (existsSync("/etc/apt/sources.list.d")) {
    for (const entry of Deno.readDirSync("/etc/apt/sources.list.d")) {
      if (/\.(list|sources)$/.test(entry.name)) files.push(`/etc/apt/sources.list.d/${entry.name}`);
    }
  }
  for (const file of files.filter((file) => existsSync(file))) {
    const match = /(?:^URIs:\s*|^deb\s+(?:\[[^\]]*\]\s+)?)(\S+\/debian)\/?(?:\s|$)/m.exec(
      Deno.readTextFileSync(file),
    );
    if (match) return match[1];
  }
  throw new Error(`no Debian mirror in /etc/apt: set ${MIRROR_VARIABLE} to the URL of one`);
}

async function must(command: string, args: readonly string[], cwd?: string): Promise<void> {
  if (onPath(command) === undefined) {
    throw new Error(`${command} is needed to install tools, but is not on PATH: install it`);
  }
  const env = { DEBIAN_FRONTEND: "noninteractive" };
  const output = await new Deno.Command(command, { args: [...args], cwd, env }).output();
  if (output.success) return;
  const said = new TextDecoder().decode(output.stderr).trim();
  throw new Error(`${command} ${args.join(" ")} failed (${output.code}):\n${said}`);
}
