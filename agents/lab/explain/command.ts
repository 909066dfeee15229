/**
 * `balsa explain pod NAME`: explains a pod's placement. Errors that the user can fix are returned
 * as problems, not thrown.
 */
import { pods } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import { workloadNameOf } from "../../api/workload_problems.ts";
import type { Client } from "../../client/client.ts";
import { createHttpsClient } from "../../client/https.ts";
import type { SchedulerConfig } from "../../../scheduler/mod.ts";
import { parseSchedulerConfig } from "../../kube_scheduler/config.ts";
import { publishedPolicy } from "../../kube_scheduler/config/published.ts";
import {
  BUILT_IN_POLICIES,
  type ClusterPolicy,
} from "../../kube_scheduler/policy/cluster_policy.ts";
import { systemClock } from "../../machine/clock.ts";
import { findCluster } from "../sources/source.ts";
import type { ExplainTarget } from "./cluster.ts";
import { type ExplainedPolicy, type Explanation, withPolicy } from "./explanation.ts";
import { findExplanation, type RunningConfig, runningConfig } from "./find_explanation.ts";
import { formatTable } from "./format_table.ts";

export type ExplainResult =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "problem"; readonly message: string };

const FORMATS = {
  text: formatTable,
  json: (explanation: Explanation) => `${JSON.stringify(explanation, null, 2)}\n`,
} as const;

export type ExplainFormat = keyof typeof FORMATS;

/** Explains one pod through a client. */
export async function explainPod(
  client: Client,
  target: ExplainTarget,
  format: ExplainFormat,
  config: Partial<RunningConfig> = {},
  policy?: ExplainedPolicy,
): Promise<ExplainResult> {
  const found = await findExplanation(client, target, config);
  if (found.kind === "problem") return found;
  return { kind: "text", text: FORMATS[format](withPolicy(found.explanation, policy)) };
}

export interface ExplainFlags {
  /** Absent = that of a cluster started here, else kubectl's usual kubeconfig. */
  readonly kubeconfig?: string;
  readonly context?: string;
  readonly namespace?: string;
  readonly at?: string;
  /** The kind of the named workload, such as `Deployment`; absent = the name is that of a pod. */
  readonly kind?: string;
  /** Path of a KubeSchedulerConfiguration. */
  readonly schedulerConfig?: string;
  /** The policy that the scheduler runs. */
  readonly policy?: string;
  readonly output: string;
}

/**
 * Runs the command.
 * @param schedulerConfig text of a KubeSchedulerConfiguration; absent = that of the cluster's
 *   scheduler, or all defaults if it has published none
 */
export async function runExplain(
  name: string,
  flags: ExplainFlags,
  schedulerConfig?: string,
): Promise<ExplainResult> {
  if (!Object.hasOwn(FORMATS, flags.output)) {
    const known = Object.keys(FORMATS).join(", ");
    return { kind: "problem", message: `--output: must be one of ${known}` };
  }
  if (flags.at !== undefined && !/^[1-9]\d*$/.test(flags.at)) {
    return { kind: "problem", message: "--at: must be a revision, a whole number above 0" };
  }
  const given = parseSchedulerConfig(schedulerConfig);
  if (given.kind === "error") {
    return { kind: "problem", message: `--scheduler-config: ${given.problems.join("; ")}` };
  }
  const connection = await findCluster(flags.kubeconfig ?? null, flags.context);
  if (connection.kind === "problem") return connection;
  const client = createHttpsClient({ ...connection.options, protobuf: true });
  try {
    const namespace = flags.namespace ?? connection.namespace;
    const named = { namespace, name, at: flags.at ?? "" };
    const target = flags.kind === undefined ? named : await findPodOf(client, flags.kind, named);
    if ("message" in target) return { kind: "problem", message: target.message };
    const config = schedulerConfig === undefined
      ? await runningConfig(client)
      : { config: given.config, omissions: [] };
    const format = flags.output as ExplainFormat;
    const running = await publishedPolicy(client);
    const included = flags.policy ?? BUILT_IN_POLICIES.find((it) => it === running);
    if (included !== undefined) {
      return await explainWithPolicy(client, target, format, config, included);
    }
    const policy = running === undefined ? undefined : { name: running, isIncluded: false };
    return await explainPod(client, target, format, config, policy);
  } finally {
    client.close();
  }
}

/** A pod of a workload, preferably one without a node. */
async function findPodOf(
  client: Pick<Client, "list">,
  kind: string,
  { namespace, name, at }: ExplainTarget,
): Promise<ExplainTarget | { readonly message: string }> {
  const revision = at === "" ? {} : { resourceVersion: at, resourceVersionMatch: "Exact" } as const;
  try {
    const { items } = await client.list(pods, { namespace, ...revision });
    const own = items.filter(({ metadata }) => {
      const workload = workloadNameOf(metadata);
      return workload.kind === kind && workload.name === name;
    });
    const pod = own.find(({ spec }) => !spec.nodeName) ?? own[0];
    if (pod !== undefined) return { namespace, name: pod.metadata.name!, at };
    return { message: `no pod in the namespace ${namespace} belongs to ${kind} ${name}` };
  } catch (error) {
    if (error instanceof ApiError) return { message: error.message };
    return { message: `can't list the pods of ${kind} ${name}: ${(error as Error).message}` };
  }
}

/** The profiles with which the policy's pods are placed. */
function configOf(policy: ClusterPolicy, config: SchedulerConfig): SchedulerConfig {
  if (policy.queue === null) return policy.configure(config);
  return { ...config, profiles: (config.profiles ?? [{}]).map((it) => policy.queueProfile(it)) };
}

/** Far above the scheduler's limit, so that a busy machine does not change the explanation. */
const POLICY_DEADLINE_MILLIS = 30_000;

/** Runs the policy as the scheduler does. Its first failure is the result. */
async function explainWithPolicy(
  client: Client,
  target: ExplainTarget,
  format: ExplainFormat,
  { config, omissions }: RunningConfig,
  path: string,
): Promise<ExplainResult> {
  const { startPolicy } = await import(
    "../../kube_scheduler/policy/follow_policy.ts"
  );
  const problems: string[] = [];
  const policy = await startPolicy({
    path,
    clock: systemClock,
    log: (message, { error = message }) => void problems.push(String(error)),
    deadlineMillis: POLICY_DEADLINE_MILLIS,
  }).catch((error: Error) => void problems.push(error.message));
  try {
    const result = policy &&
      await explainPod(
        client,
        target,
        format,
        { config: configOf(policy, config), omissions },
        {
          name: policy.name,
          isIncluded: true,
          hasQueue: policy.queue !== null,
          isBuiltIn: BUILT_IN_POLICIES.includes(path),
        },
      );
    if (result && problems.length === 0) return result;
    return { kind: "problem", message: `--policy ${path}: ${problems[0]}` };
  } finally {
    policy?.stop();
  }
}
