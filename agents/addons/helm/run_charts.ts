/**
 * Installs, upgrades and uninstalls the charts of HelmChart objects, one after another, with this
 * machine's helm. If helm is missing, the object's status says so.
 */
import { join, resolve } from "node:path";
import { writeSecret } from "../../apiserver/auth/ca.ts";
import { formatKubeconfig } from "../../apiserver/auth/kubeconfig.ts";
import { customResourceDefinitions, secrets } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import type { Clock } from "../../machine/clock.ts";
import { Informer } from "../../client/informer.ts";
import type { Log } from "../../machine/log.ts";
import { resetOomScoreAdj } from "../../machine/oom_score_adj.ts";
import { failPending, revisionsOf } from "./pending_release.ts";
import {
  type Condition,
  DEFINITION_NAME,
  FINALIZER,
  type HelmChart,
  helmCharts,
  isPending,
  namespaceOf,
  PACKED,
  planInstall,
  planUninstall,
} from "./plan_release.ts";

const RETRY_MILLIS = 30_000;
/** Reasons of a chart whose helm process is running, or was killed. */
const [RUNNING, KILLED] = ["Running", "HelmKilled"] as const;

interface Deps {
  readonly client: Client;
  readonly clock: Clock;
  readonly log: Log;
  /** Directory for helm's files. */
  readonly directory: string;
  /** Returns the connection data for helm. */
  readonly access: () => Parameters<typeof formatKubeconfig>[0];
}

/** A stopping server does not wait for helm, and records that helm was interrupted. */
type Running = Deps & { readonly signal: AbortSignal };

interface HelmResult {
  readonly reason: "Installed" | "HelmFailed" | "HelmMissing" | typeof KILLED;
  readonly message: string;
}

/** @returns stops it after the running helm process */
export function runHelmCharts(deps: Deps): () => Promise<void> {
  const { client, clock, log } = deps;
  const charts = new Informer<HelmChart>({ client, clock, resource: helmCharts });
  const fieldSelector = `metadata.name=${DEFINITION_NAME}`;
  const definition = new Informer({
    client,
    clock,
    resource: customResourceDefinitions,
    fieldSelector,
  });
  // Without the definition there are no HelmCharts to watch.
  definition.addHandler((changes) => {
    if (changes.some(({ type }) => type !== "delete")) charts.start();
  });
  let work = Promise.resolve();
  const giveUp = new AbortController();
  const { signal } = giveUp;
  const look = (chart: HelmChart) => {
    work = work.then(async () => {
      const { name, namespace } = chart.metadata;
      const now = charts.lister.get({ namespace, name: name! });
      if (signal.aborted || now === undefined || !isPending(now)) return;
      if (await reconcile(now, { ...deps, signal })) return;
      clock.after(RETRY_MILLIS, () => look(now));
    }).catch((error) => {
      if (signal.aborted) return;
      log("warn", `HelmChart ${chart.metadata.name}: ${error.message}`);
      clock.after(RETRY_MILLIS, () => look(chart));
    });
  };
  charts.addHandler((changes) =>
    changes.forEach(({ object, old, type }) => {
      // This component writes the status itself.
      if (type !== "delete" && !isSameChart(object, old)) look(object);
    })
  );
  definition.start();
  return async () => {
    giveUp.abort();
    definition.stop();
    charts.stop();
    await work;
  };
}

function isSameChart({ metadata: now }: HelmChart, old: HelmChart | undefined): boolean {
  return now.generation === old?.metadata.generation &&
    now.deletionTimestamp === old?.metadata.deletionTimestamp;
}

/** @returns whether it succeeded; otherwise it is retried */
async function reconcile(chart: HelmChart, deps: Running): Promise<boolean> {
  const { client } = deps;
  const { deletionTimestamp, finalizers = [], generation, name, namespace } = chart.metadata;
  const target = { namespace, name: name! };
  const keep = (next: readonly string[]) =>
    client.patch(helmCharts, target, {
      type: "application/merge-patch+json",
      body: { metadata: { finalizers: next } },
    });
  const report = async ({ reason, message }: Omit<Condition, "type" | "status">) => {
    const status = reason === "Installed" ? "True" : "False";
    const isSettled = reason === "Installed" || reason === "InvalidSpec";
    const conditions: readonly Condition[] = [{ type: "Ready", status, reason, message }];
    const body = { status: { conditions, ...(isSettled && { observedGeneration: generation }) } };
    const patch = { type: "application/merge-patch+json", body } as const;
    await client.patch(helmCharts, { ...target, subresource: "status" }, patch);
    return isSettled;
  };
  if (deletionTimestamp !== undefined) {
    if (!finalizers.includes(FINALIZER)) return true;
    const result = await callHelm(planUninstall(chart), "", null, deps);
    if (result.reason !== "Installed") return await report(result);
    await keep(finalizers.filter((one) => one !== FINALIZER)).catch((error) => {
      if (!(error instanceof ApiError && error.reason === "NotFound")) throw error;
    });
    return true;
  }
  const call = planInstall(chart);
  if (typeof call === "string") return await report({ reason: "InvalidSpec", message: call });
  if (!finalizers.includes(FINALIZER)) await keep([...finalizers, FINALIZER]);
  await endInterrupted(chart, deps);
  // This status stays if the process is killed.
  await report({ reason: RUNNING, message: "helm installs or upgrades the release" });
  return await report(await callHelm(call.args, call.values, call.packed, deps));
}

/** Recovers a release that helm was changing when it was killed, so that it can be upgraded. */
async function endInterrupted(chart: HelmChart, { client, clock, log }: Running): Promise<void> {
  const name = chart.metadata.name!;
  const namespace = namespaceOf(chart);
  const { items } = await client.list(secrets, { namespace, labelSelector: revisionsOf(name) });
  const reason = chart.status?.conditions?.[0]?.reason;
  const failed = failPending(items, {
    isInterrupted: reason === RUNNING || reason === KILLED,
    nowMillis: clock.nowMillis(),
    timeout: chart.spec?.timeout,
  });
  if (failed === null) return;
  await client.update(secrets, failed);
  log("warn", `HelmChart ${name}: the last call of helm was interrupted; upgrading again`);
}

async function callHelm(
  args: readonly string[],
  values: string,
  packed: string | null,
  { access, directory, signal }: Running,
): Promise<HelmResult> {
  const home = resolve(directory);
  await Deno.mkdir(home, { recursive: true, mode: 0o700 });
  const kubeconfig = join(home, "kubeconfig");
  await writeSecret(kubeconfig, formatKubeconfig(access()));
  const archive = join(home, PACKED);
  if (packed !== null) await Deno.writeFile(archive, Uint8Array.fromBase64(packed));
  try {
    const child = new Deno.Command("helm", {
      args: args.map((one) => one === PACKED ? archive : one),
      env: { KUBECONFIG: kubeconfig, HOME: home },
      stdin: "piped",
      stdout: "null",
      stderr: "piped",
      signal,
    }).spawn();
    resetOomScoreAdj(child);
    const input = new Blob([values]).stream().pipeTo(child.stdin).catch(() => {});
    const { signal: killedBy, stderr, success } = await child.output();
    await input;
    signal.throwIfAborted();
    if (success) return { reason: "Installed", message: "" };
    if (killedBy !== null) return { reason: KILLED, message: `helm was killed by ${killedBy}` };
    const text = new TextDecoder().decode(stderr).trim();
    return { reason: "HelmFailed", message: text.split("\n").at(-1) || "helm gave no reason" };
  } catch (error) {
    const { NotCapable, NotFound } = Deno.errors;
    if (!(error instanceof NotFound || error instanceof NotCapable)) throw error;
    const message = `helm is not installed on server ${Deno.hostname()}: install it there, in a ` +
      "directory of PATH";
    return { reason: "HelmMissing", message };
  }
}
