/**
 * Runs a program of the bundle with the code that V8 compiled in an earlier run of the same command.
 * Deno's own cache has a module's code from before it ran, so most functions would be compiled again
 * at each start.
 */
import { Script } from "node:vm";
import {
  type CachedScript,
  cachePathOf,
  type CodeCache,
  readCache,
  writeCache,
} from "./cache_file.ts";
import { moduleAsScript, type ModuleScope } from "./module_script.ts";

/** By this time a command has started, and has not yet compiled much that a start does not need. */
const SETTLE_MILLIS = 3_000;

/**
 * @param program the specifier of its module, which is in the directory of this one
 * @param build differs between any two bundles
 */
export async function runProgram(program: string, build: string): Promise<void> {
  const path = cachePathOf(`${import.meta.dirname}/${program}`, Deno.args[0]);
  const modules = new Modules(program, readCache(path, build));
  const save = (isSettled: boolean) => {
    if (!modules.improvesCache(isSettled)) return;
    const scripts = new Map([...readCache(path, build).scripts, ...modules.compiled()]);
    writeCache(path, build, { isSettled, scripts });
  };
  const onExit = () => Deno.exitCode === 0 && save(false);
  addEventListener("unload", onExit);
  Deno.unrefTimer(setTimeout(() => {
    removeEventListener("unload", onExit);
    save(true);
    modules.releaseCache();
  }, SETTLE_MILLIS));
  await modules.require(program);
}

class Modules implements ModuleScope {
  readonly meta = import.meta;
  readonly #program: string;
  readonly #exports = new Map<string, unknown>();
  readonly #scripts = new Map<string, { readonly text: string; readonly script: Script }>();
  #cache: CodeCache | null;
  #hasNewScripts = false;

  constructor(program: string, cache: CodeCache) {
    this.#program = program;
    this.#cache = cache;
  }

  require(specifier: string): unknown {
    if (specifier.startsWith("node:")) return globalThis.process.getBuiltinModule(specifier);
    if (!this.#exports.has(specifier)) this.#exports.set(specifier, this.#compile(specifier)(this));
    return this.#exports.get(specifier);
  }

  import(specifier: string): Promise<unknown> {
    if (!specifier.startsWith("./")) return import(specifier);
    return Promise.resolve().then(() => this.require(specifier));
  }

  /** @param isSettled true if this process has run for `SETTLE_MILLIS` */
  improvesCache(isSettled: boolean): boolean {
    return this.#hasNewScripts || (isSettled && !this.#cache?.isSettled);
  }

  /** The scripts of this run, with all functions that have been compiled so far. */
  *compiled(): Generator<[string, CachedScript]> {
    for (const [name, { text, script }] of this.#scripts) {
      yield [name, { text: new TextEncoder().encode(text), code: script.createCachedData() }];
    }
  }

  /** Frees the memory of the cache; later modules are compiled from their files. */
  releaseCache(): void {
    this.#cache = null;
    this.#scripts.clear();
  }

  #compile(specifier: string): (scope: ModuleScope) => unknown {
    const filename = import.meta.url.replace(/[^/]*$/, specifier.slice(2));
    const cached = this.#cache?.scripts.get(specifier);
    const text = cached === undefined
      ? moduleAsScript(Deno.readTextFileSync(new URL(filename)), specifier === this.#program)
      : new TextDecoder().decode(cached.text);
    const script = new Script(text, { filename, cachedData: cached?.code });
    this.#hasNewScripts ||= cached === undefined || script.cachedDataRejected === true;
    if (this.#cache !== null) this.#scripts.set(specifier, { text, script });
    return script.runInThisContext();
  }
}
