/** Policies by name, from a scheduler's configuration, or written by the user. */
import { basename, extname, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import {
  CUSTOM_POLICY,
  isQueuePolicy,
  PolicyError,
  type ProfileConfig,
  profileOf,
  type QueuePolicy,
  toPolicy,
} from "../../../../scheduler/mod.ts";
import { readTextFile } from "../../../machine/text_file.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import { createCheckedPolicy, scoreCheckOf, type SeenScores } from "./checked_scores.ts";
import { divertConsole } from "./divert_console.ts";
import { forbidExit } from "./forbid_exit.ts";
import { importAfresh } from "./import_afresh.ts";
import { GPU_FILTERS, POLICIES, type Policy, withGpuShare } from "./policies.ts";

/** Source of a policy, in a form that can be sent to another thread. */
export type PolicySource =
  /** @param policy its name in `POLICIES` */
  | { readonly kind: "builtIn"; readonly name: string; readonly policy: string }
  | { readonly kind: "profile"; readonly name: string; readonly profile: ProfileConfig }
  | { readonly kind: "module"; readonly name: string; readonly url: string };

/**
 * @param text a policy's name, or the path of a KubeSchedulerConfiguration or of a module
 * Errors: rejects with StartupError, TextFileError.
 */
export async function findPolicySource(text: string): Promise<PolicySource> {
  const source = await locatePolicy(text);
  using _console = divertConsole();
  using _exit = source.kind === "module" && !/\.py$/i.test(source.url) ? forbidExit() : null;
  (await loadPolicy(source)).close?.();
  return source;
}

/** Like `findPolicySource`, with unique names. */
export async function findPolicySources(texts: readonly string[]): Promise<PolicySource[]> {
  const sources: PolicySource[] = [];
  // One after the other, because each replaces `console` for a while.
  for (const text of texts) sources.push(await findPolicySource(text));
  return nameApart(sources);
}

/** Like `findPolicySource`, but runs no code of a module. */
export async function locatePolicy(text: string): Promise<PolicySource> {
  if (POLICIES.some(({ name }) => name === text)) {
    return { kind: "builtIn", name: text, policy: text };
  }
  const extension = extname(text).toLowerCase();
  const name = basename(text, extname(text));
  if (/^\.(ts|js|mjs|py)$/.test(extension)) {
    return { kind: "module", name, url: pathToFileURL(resolve(text)).href };
  }
  if (/^\.(ya?ml|json)$/.test(extension)) {
    // Imported on demand: the processes of `balsa experiment score` start faster without it.
    const { parseSchedulerConfig } = await import("../../../kube_scheduler/config.ts");
    const parsed = parseSchedulerConfig(await readTextFile(text));
    if (parsed.kind !== "ok") {
      throw new StartupError(`--policy ${text}: ${parsed.problems.join("; ")}`);
    }
    return { kind: "profile", name, profile: parsed.config.profiles?.[0] ?? {} };
  }
  throw new StartupError(
    `--policy ${text} is neither a file of TypeScript, Python or YAML nor one of ${
      POLICIES.map(({ name }) => name).join(", ")
    }`,
  );
}

/**
 * Makes the names of policies unique, also if a policy is compared with itself: `fgd`, `fgd (2)`.
 */
export function nameApart(sources: readonly PolicySource[]): PolicySource[] {
  const counts = new Map<string, number>();
  return sources.map((source) => {
    const count = (counts.get(source.name) ?? 0) + 1;
    counts.set(source.name, count);
    return count === 1 ? source : { ...source, name: `${source.name} (${count})` };
  });
}

/**
 * Each call evaluates a module again: call it for each run, so that no state is carried over.
 * @param seen receives each score; absent = one outside of 0..100 is a failure
 * Errors: rejects with StartupError if a module is not a policy.
 */
export async function loadPolicy(
  source: PolicySource,
  seen?: SeenScores,
): Promise<Policy> {
  const { name } = source;
  switch (source.kind) {
    case "builtIn":
      return { ...POLICIES.find((it) => it.name === source.policy)!, name };
    case "profile": {
      const filters = withGpuShare(source.profile.filters);
      const profile = { ...source.profile, filters, schedulerName: undefined };
      return { name, description: "", profile: () => profile };
    }
    case "module":
      if (/\.py$/i.test(source.url)) return await loadPython(name, fileURLToPath(source.url), seen);
      return fromModule(name, await importPolicy(source.url), seen);
  }
}

async function loadPython(name: string, path: string, seen?: SeenScores): Promise<Policy> {
  const { importPython } = await import("./python_policy.ts");
  const { policy, plugin } = await importPython(path).catch(({ message }) => {
    throw new StartupError(`--policy ${path}: ${message}`);
  });
  const loaded = fromModule(name, policy);
  const check = scoreCheckOf(seen);
  return {
    ...loaded,
    profile: (input) => ({ ...loaded.profile(input), plugins: [plugin(input.onProblem, check)] }),
  };
}

/** For `seen`, see `loadPolicy`. */
export function fromModule(name: string, policy: QueuePolicy, seen?: SeenScores): Policy {
  const hasQueue = isQueuePolicy(policy);
  const hasScore = (policy.score ?? policy.scoreRows) !== undefined;
  return {
    name,
    description: "",
    profile: ({ onProblem, typicalPods, isPreemptive = false }) => ({
      ...(hasQueue && !hasScore ? profileOf(policy, { typicalPods }) : {
        scores: hasScore ? [{ name: CUSTOM_POLICY, weight: 1 }] : [],
        ties: "first",
        preemption: isPreemptive,
      }),
      plugins: [createCheckedPolicy(policy, onProblem, seen)],
      filters: policy.filter ? [...GPU_FILTERS, CUSTOM_POLICY] : GPU_FILTERS,
    }),
    ...(hasQueue && { queue: () => policy }),
    close: () => policy.close?.(),
  };
}

async function importPolicy(url: string): Promise<QueuePolicy> {
  const path = fileURLToPath(url);
  try {
    return toPolicy((await importAfresh<{ readonly default?: unknown }>(url)).default);
  } catch (error) {
    const reason = error instanceof PolicyError ? "" : "can't be loaded: ";
    throw new StartupError(`--policy ${path} ${reason}${(error as Error).message}`);
  }
}
