/**
 * The lock files of the tasks for users. Before a task starts, Deno downloads every package in the
 * `imports` of deno.json or in its lock file, whether it is needed or not. Therefore deno.json has
 * its packages in a scope and no lock; `up`, `balsa` and `store` use their own lock files, which
 * are parts of deno.lock without the packages of tests and benchmarks.
 */
import { dirname, join, normalize } from "node:path";
import { projectRoot, readSourceTree } from "./source_tree.ts";

/** Each lock and the files that its commands start from; workers are files of their own. */
export const RUN_LOCKS: readonly { readonly lock: string; readonly entries: readonly string[] }[] =
  [
    { lock: "agents/deno.lock", entries: ["agents/main.ts"] },
    { lock: "store/deno.lock", entries: ["store/server.ts"] },
  ];

interface LockedPackage {
  readonly dependencies?: readonly string[];
  readonly optionalDependencies?: readonly string[];
  readonly optionalPeers?: readonly string[];
}

interface Lock {
  readonly version: string;
  readonly specifiers: Readonly<Record<string, string>>;
  readonly npm: Readonly<Record<string, LockedPackage>>;
}

/** @returns the text that the lock file of these entries should have. */
export function runLock(entries: readonly string[]): string {
  const whole: Lock = JSON.parse(Deno.readTextFileSync(join(projectRoot(), "deno.lock")));
  const specifiers = packagesOf(entries);
  const npm = new Map<string, LockedPackage>();
  const add = (key: string) => {
    if (npm.has(key)) return;
    const found = whole.npm[key];
    if (found === undefined) throw new Error(`deno.lock has no ${key}`);
    npm.set(key, found);
    const { dependencies = [], optionalDependencies = [] } = found;
    for (const name of [...dependencies, ...optionalDependencies]) add(keyOf(whole, name));
  };
  for (const specifier of specifiers) {
    const version = whole.specifiers[specifier];
    if (version === undefined) throw new Error(`deno.lock has no ${specifier}`);
    add(`${specifier.slice("npm:".length).replace(/@[^@/]*$/, "")}@${version}`);
  }
  return JSON.stringify(
    {
      version: whole.version,
      specifiers: Object.fromEntries(specifiers.map((name) => [name, whole.specifiers[name]])),
      npm: Object.fromEntries(
        [...npm].sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, value]) => [
          key,
          withShortNames(value, [...npm.keys()]),
        ]),
      ),
    },
    null,
    2,
  ) + "\n";
}

/** A lock file leaves the version out if it has one version of a package. */
function keyOf(lock: Lock, name: string): string {
  if (lock.npm[name] !== undefined) return name;
  const found = Object.keys(lock.npm).find((key) => key.startsWith(`${name}@`));
  if (found === undefined) throw new Error(`deno.lock has no ${name}`);
  return found;
}

function withShortNames(value: LockedPackage, keys: readonly string[]): LockedPackage {
  const short = (name: string) => {
    const bare = name.replace(/(?<=.)@[^@/]*$/, "");
    return keys.filter((key) => key.startsWith(`${bare}@`)).length === 1 ? bare : name;
  };
  return {
    ...value,
    ...(value.dependencies && { dependencies: value.dependencies.map(short) }),
    ...(value.optionalDependencies && {
      optionalDependencies: value.optionalDependencies.map(short),
    }),
  };
}

/** @returns the sorted npm specifiers of all packages that the entries need, transitively. */
function packagesOf(entries: readonly string[]): string[] {
  const config = JSON.parse(Deno.readTextFileSync(join(projectRoot(), "deno.json")));
  const pinned = Object.entries<string>(config.scopes["./"]).filter(([name]) =>
    !name.endsWith("/")
  );
  const sources = new Map(readSourceTree().map((file) => [file.path, file]));
  const found = new Set<string>();
  const seen = new Set<string>();
  const visit = (path: string) => {
    const source = sources.get(path);
    if (seen.has(path) || source === undefined) return;
    seen.add(path);
    for (const [, worker] of source.text.matchAll(/new Worker\(new URL\("([^"]+)"/g)) {
      visit(normalize(join(dirname(path), worker)));
    }
    for (const { target, isLocal, typeOnly } of source.imports) {
      if (typeOnly) continue;
      if (isLocal) visit(target);
      const pin = pinned.find(([name]) => target === name || target.startsWith(`${name}/`));
      if (!isLocal && pin !== undefined) found.add(pin[1]);
    }
  };
  for (const entry of entries) visit(entry);
  return [...found].sort();
}

if (import.meta.main) {
  for (const { lock, entries } of RUN_LOCKS) {
    Deno.writeTextFileSync(join(projectRoot(), lock), runLock(entries));
    console.log(`wrote ${lock}`);
  }
}
