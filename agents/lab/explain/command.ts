/**
 * `balsa explain pod NAME`: explains a pod's placement. Errors that the user can fix are returned
 * as problems, not thrown.
 */
import type { Client } from "../../client/client.ts";
import { createHttpsClient } from "../../client/https.ts";
import type { SchedulerConfig } from "../../../scheduler/mod.ts";
import { parseSchedulerConfig } from "../../kube_scheduler/config.ts";
import { findCluster } from "../sources/source.ts";
import type { ExplainTarget } from "./cluster.ts";
import type { Explanation } from "./explanation.ts";
import { findExplanation, runningConfig } from "./find_explanation.ts";
import { formatHtml } from "./format_html.ts";
import { formatTable } from "./format_table.ts";

export type ExplainResult =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "problem"; readonly message: string };

const FORMATS = {
  text: formatTable,
  json: (explanation: Explanation) => `${JSON.stringify(explanation, null, 2)}\n`,
  html: formatHtml,
} as const;

export type ExplainFormat = keyof typeof FORMATS;

/** Explains one pod through a client. */
export async function explainPod(
  client: Client,
  target: ExplainTarget,
  format: ExplainFormat,
  config: SchedulerConfig = {},
): Promise<ExplainResult> {
  const found = await findExplanation(client, target, config);
  if (found.kind === "problem") return found;
  return { kind: "text", text: FORMATS[format](found.explanation) };
}

export interface ExplainFlags {
  /** Absent = that of a cluster started here, else kubectl's usual kubeconfig. */
  readonly kubeconfig?: string;
  readonly namespace?: string;
  readonly at?: string;
  /** Path of a KubeSchedulerConfiguration. */
  readonly schedulerConfig?: string;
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
  const connection = await findCluster(flags.kubeconfig ?? null);
  if (connection.kind === "problem") return connection;
  const client = createHttpsClient(connection.options);
  try {
    const namespace = flags.namespace ?? connection.namespace;
    const target = { namespace, name, at: flags.at ?? "" };
    const config = schedulerConfig === undefined ? await runningConfig(client) : given.config;
    return await explainPod(client, target, flags.output as ExplainFormat, config);
  } finally {
    client.close();
  }
}
