/**
 * KubeSchedulerConfiguration (kubescheduler.config.k8s.io/v1) to profiles and queue settings.
 * A setting that would decide otherwise than in upstream is rejected by name. Upstream's limits on
 * work (parallelism, qps) change no decision, and have no effect here.
 * Source: Kubernetes v1.37 scheduler apis/config/v1 and apis/config/validation.
 */
import * as z from "zod";
import { parseConfigText } from "../api/text/config_text.ts";
import { buildProfile } from "../../scheduler/mod.ts";
import type { PluginArgs, ProfileConfig } from "../../scheduler/mod.ts";
import { ARGS } from "./config/plugin_args.ts";
import {
  atPoint,
  type Enabled,
  isKnown,
  multiPoint,
  problemsOfSets,
} from "./config/plugin_sets.ts";
import { plugins } from "./config/plugin_schemas.ts";
import { defaultConfig, type ValidConfig } from "./config/default_config.ts";
import { effectiveDocument } from "./config/effective.ts";
import { clientConnection, leaderElection, processPart } from "./config/process_part.ts";
import { type ExtenderConfig, EXTENDERS, ignoredResourcesOf } from "./extenders/extender_config.ts";

export type { SchedulerConfig } from "../../scheduler/mod.ts";

export type ConfigResult =
  | ValidConfig
  | { readonly kind: "error"; readonly problems: readonly string[] };

export interface ParseOptions {
  /** True if the caller calls the extenders, or reports that it does not. Default: rejected. */
  readonly allowsExtenders?: boolean;
}

/** 0 means the default. */
const percentageOfNodes = z.literal(
  [0, 100],
  "must be 100 or absent, because all nodes are scored",
);

const profileSchema = z.strictObject({
  schedulerName: z.string().min(1).optional(),
  percentageOfNodesToScore: percentageOfNodes.optional(),
  plugins: plugins.optional(),
  pluginConfig: z.array(z.strictObject({ name: z.string(), args: z.unknown().optional() })).default(
    [],
  ),
});
type ProfileInput = z.infer<typeof profileSchema>;

const document = z.strictObject({
  apiVersion: z.literal("kubescheduler.config.k8s.io/v1"),
  kind: z.literal("KubeSchedulerConfiguration"),
  // Parsed one by one, so that a problem in one does not hide those of others.
  profiles: z.array(z.unknown()).optional(),
  podInitialBackoffSeconds: z.int().min(1).default(1),
  podMaxBackoffSeconds: z.int().min(1).default(10),
  percentageOfNodesToScore: percentageOfNodes.optional(),
  parallelism: z.int().min(1).optional(),
  extenders: EXTENDERS.default([]),
  leaderElection: leaderElection.nullish(),
  clientConnection: clientConnection.nullish(),
  enableProfiling: z.boolean().optional(),
  enableContentionProfiling: z.boolean().optional(),
  delayCacheUntilActive: z.boolean().optional(),
}).refine(
  ({ podInitialBackoffSeconds: first, podMaxBackoffSeconds: longest }) => longest >= first,
  { path: ["podMaxBackoffSeconds"], message: "must not be less than podInitialBackoffSeconds" },
);

/** Problems found so far, and the current path. */
interface Finding {
  readonly problems: string[];
  /** Path of the current value. */
  readonly at: string;
}

/** @returns a path in kubectl's format: names after dots, indexes in brackets. */
function pathOf(prefix: string, path: readonly PropertyKey[]): string {
  return path.reduce<string>((text, part) => {
    if (typeof part === "number") return `${text}[${part}]`;
    return text === "" ? String(part) : `${text}.${String(part)}`;
  }, prefix);
}

function note(error: z.ZodError, { problems, at }: Finding): void {
  for (const { path, message } of error.issues) problems.push(`${pathOf(at, path)}: ${message}`);
}

/** @returns the arguments by plugin. */
function readArgs(profile: ProfileInput, { problems, at }: Finding): PluginArgs {
  const args: Record<string, unknown> = {};
  const seen = new Set<string>();
  profile.pluginConfig.forEach(({ name, args: raw }, index) => {
    const place = `${at}.pluginConfig[${index}]`;
    if (seen.has(name)) problems.push(`${place}: Duplicate value: ${JSON.stringify(name)}`);
    seen.add(name);
    if (!Object.hasOwn(ARGS, name)) {
      const known = `plugin ${name} takes no arguments`;
      problems.push(`${place}: ${isKnown(name) ? known : `there is no plugin ${name}`}`);
      return;
    }
    const result = ARGS[name as keyof typeof ARGS].safeParse(raw ?? {});
    if (result.success) args[name] = result.data;
    else note(result.error, { problems, at: `${place}.args` });
  });
  return args as PluginArgs;
}

function toProfile(input: ProfileInput, finding: Finding): ProfileConfig {
  const sets = input.plugins ?? {};
  for (const problem of problemsOfSets(sets)) {
    finding.problems.push(`${finding.at}.plugins.${problem}`);
  }
  const all = multiPoint(sets.multiPoint);
  const defaults = buildProfile();
  const able = (point: "gate" | "prepareFilter" | "prepareScore") => ({ name }: Enabled) =>
    defaults.byName.get(name)?.[point] !== undefined;
  const nameOf = ({ name }: Enabled) => name;
  const runs = (plugin: string, point: "postFilter" | "podGroupPostFilter") =>
    atPoint(all, sets[point]).some(({ name }) => name === plugin);
  return {
    schedulerName: input.schedulerName,
    gates: atPoint(all, sets.preEnqueue).filter(able("gate")).map(nameOf),
    filters: atPoint(all, sets.filter).filter(able("prepareFilter")).map(nameOf),
    scores: atPoint(all, sets.score).filter(able("prepareScore"))
      .map((it) => ({ name: it.name, weight: it.weight || 1 })),
    preemption: runs("DefaultPreemption", "postFilter"),
    groupPreemption: runs("DefaultPreemption", "podGroupPostFilter"),
    deallocation: runs("DynamicResources", "postFilter"),
    args: readArgs(input, finding),
  };
}

interface ReadProfile {
  readonly input: ProfileInput;
  readonly profile: ProfileConfig;
}

/**
 * Reads all profiles; without any there is a default one, and only a single profile can be unnamed.
 */
function readProfiles(raw: readonly unknown[], problems: string[]): ReadProfile[] {
  const places = new Map<string, string>();
  const inputs = raw.length === 0 ? [{}] : raw;
  return inputs.flatMap((input, index) => {
    const at = `profiles[${index}]`;
    const result = profileSchema.safeParse(input);
    if (!result.success) {
      note(result.error, { problems, at });
      return [];
    }
    const { schedulerName } = result.data;
    if (schedulerName === undefined) {
      if (inputs.length > 1) problems.push(`${at}.schedulerName: Required value`);
    } else {
      const place = places.get(schedulerName);
      if (place !== undefined) problems.push(`${at}.schedulerName: Duplicate value: ${place}`);
      places.set(schedulerName, `${at}.schedulerName`);
    }
    return [{ input: result.data, profile: toProfile(result.data, { problems, at }) }];
  });
}

/** The resources that extenders manage alone replace `ignoredResources`, as in upstream. */
function withExtenders(profile: ProfileConfig, list: readonly ExtenderConfig[]): ProfileConfig {
  const ignoredResources = ignoredResourcesOf(list);
  if (ignoredResources.length === 0) return profile;
  const NodeResourcesFit = { ...profile.args?.NodeResourcesFit, ignoredResources };
  return { ...profile, args: { ...profile.args, NodeResourcesFit } };
}

function problemsOfExtenders(
  list: readonly ExtenderConfig[],
  profiles: readonly ProfileConfig[],
  { allowsExtenders = false }: ParseOptions,
): string[] {
  if (list.length > 0 && !allowsExtenders) {
    return ["extenders: only the scheduler of a running cluster calls them; remove them here"];
  }
  const sharesGpus = profiles.some(({ filters }) => filters?.includes("GpuShare"));
  return sharesGpus && list.some(({ bindVerb }) => bindVerb)
    ? ["extenders: bindVerb excludes the plugin GpuShare, whose bindings add an annotation"]
    : [];
}

function profilesOf(raw: unknown): readonly unknown[] {
  const profiles = (raw as { readonly profiles?: unknown } | null)?.profiles;
  return Array.isArray(profiles) ? profiles : [];
}

/**
 * Parses a configuration file.
 * Errors: none; problems are returned.
 * @param text undefined = no file, all defaults.
 */
export function parseSchedulerConfig(
  text: string | undefined,
  options: ParseOptions = {},
): ConfigResult {
  if (text === undefined) return defaultConfig();
  let raw: unknown;
  try {
    raw = parseConfigText(text);
  } catch (error) {
    return { kind: "error", problems: [(error as Error).message] };
  }
  const problems: string[] = [];
  const result = document.safeParse(raw);
  if (!result.success) note(result.error, { problems, at: "" });
  const read = readProfiles(profilesOf(raw), problems);
  const extenders = result.data?.extenders ?? [];
  const profiles = read.map(({ profile }) => withExtenders(profile, extenders));
  problems.push(...problemsOfExtenders(extenders, profiles, options));
  if (!result.success || problems.length > 0) return { kind: "error", problems };
  const { podInitialBackoffSeconds, podMaxBackoffSeconds } = result.data;
  const firstBackoffMs = podInitialBackoffSeconds * 1000;
  const longestBackoffMs = podMaxBackoffSeconds * 1000;
  return {
    kind: "ok",
    config: { profiles, queue: { firstBackoffMs, longestBackoffMs } },
    extenders,
    process: processPart(result.data.leaderElection, result.data.clientConnection),
    document: effectiveDocument({ ...result.data, profiles: read.map(({ input }) => input) }),
  };
}
