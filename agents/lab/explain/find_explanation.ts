/** Explains the scheduling of one pod in a cluster, live or saved, with its configuration. */
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { account } from "../../../scheduler/mod.ts";
import type { SchedulerConfig } from "../../../scheduler/mod.ts";
import { parseSchedulerConfig } from "../../kube_scheduler/config.ts";
import { publishedConfiguration } from "../../kube_scheduler/config/published.ts";
import { type ExplainTarget, type ListingClient, readCluster } from "./cluster.ts";
import { type Explanation, inFavourOf } from "./explanation.ts";
import { podContext } from "./pod_context.ts";

export type FoundExplanation =
  | { readonly kind: "explanation"; readonly explanation: Explanation }
  | { readonly kind: "problem"; readonly message: string };

export async function findExplanation(
  client: ListingClient,
  target: ExplainTarget,
  config: SchedulerConfig = {},
): Promise<FoundExplanation> {
  try {
    const cluster = await readCluster(client, target, config);
    if (cluster === null) {
      const { namespace, name, at } = target;
      const then = at === "" ? "" : ` at revision ${at}`;
      const message = `pods "${name}" not found in namespace "${namespace}"${then}`;
      return { kind: "problem", message };
    }
    const { scheduler, pod, schedulerName, nodeName, revision } = cluster;
    const profile = scheduler.profiles.get(schedulerName);
    if (profile === undefined) {
      const known = [...scheduler.profiles.keys()].map((name) => `"${name}"`).join(", ");
      const message = `the pod needs scheduler "${schedulerName}", which is not one of ${known}; ` +
        "set --scheduler-config to the configuration with it";
      return { kind: "problem", message };
    }
    const { table, nominations } = scheduler;
    const { namespace, name } = target;
    const explanation = {
      namespace,
      name,
      schedulerName,
      revision,
      nodeName,
      account: inFavourOf(account({ table, profile, pod, nominations, seed: 1 }), nodeName),
      context: podContext(cluster),
    };
    return { kind: "explanation", explanation };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const isGone = error.reason === "Expired" && target.at !== "";
    const gone = `revision ${target.at} is compacted; choose a later one, or omit --at`;
    return { kind: "problem", message: isGone ? gone : error.message };
  }
}

/**
 * The configuration of the cluster's scheduler. If it has unknown settings of a newer version, the
 * defaults apply, with a warning.
 */
export async function runningConfig(client: Pick<Client, "get">): Promise<SchedulerConfig> {
  const text = await publishedConfiguration(client);
  const parsed = parseSchedulerConfig(text, { allowsExtenders: true });
  if (parsed.kind === "error") {
    console.error(
      "warning: the result assumes the default scheduler configuration, because the cluster's " +
        `can't be parsed: ${parsed.problems.join("; ")}`,
    );
    return {};
  }
  for (const { urlPrefix } of parsed.extenders) {
    console.error(`warning: the result ignores the scheduler's extender ${urlPrefix}`);
  }
  return parsed.config;
}
