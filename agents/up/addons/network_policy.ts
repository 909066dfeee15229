/**
 * Network policies for the pods of this machine, in force before a pod's first container starts.
 */
import { join } from "node:path";
import { openGuard } from "../../addons/network_policy/guard.ts";
import type { SavedPods } from "../../addons/network_policy/local_pods.ts";
import { type Guard, TABLE } from "../../addons/network_policy/render_policies.ts";
import { removeStateFile } from "../../kubelet/volumes/remove_tree.ts";
import type { Log } from "../../machine/log.ts";
import { runProgram } from "../../machine/program.ts";
import { readOrSetAside, writeDurably } from "../../kubelet/durable_file.ts";
import { networkPolicies } from "../../api/rows/networking.ts";
import { createHttpsClient } from "../../client/https.ts";
import type { ContainerRuntime } from "../../kubelet/runtime_port.ts";
import { type NetworkHost, networkHost } from "../../addons/network/host.ts";
import { runNetworkPolicy, type RunningNetworkPolicy } from "../../addons/network_policy/run.ts";
import { findNft, nftRunner } from "../../machine/nft.ts";
import { PeriodicTasks } from "../../runtime/periodic_tasks.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { type NodeContext, readKubeconfig } from "../processes/component.ts";
import { CNI_DIRECTORY } from "./pod_network.ts";
import type { Part } from "../progress.ts";
import { reachServer } from "../processes/reach_server.ts";
import { wrapRuntime } from "./wrap_runtime.ts";
import { findBridgePorts } from "../../machine/netlink/bridge_ports.ts";

export type { Guard };

const PODS_FILE = "pod-addresses.json";

interface PolicyContext extends NodeContext {
  /** Directory of the node's files. */
  readonly root: string;
  /** From `resumeGuard`. */
  readonly guard?: Guard;
}

export interface GuardedRuntime {
  readonly runtime: ContainerRuntime;
  /** Problems for the user; empty = none. */
  readonly problems: readonly string[];
  stop(): Promise<void>;
}

/** @returns the runtime, whose sandboxes are ready only when their policies are enforced */
export async function startNetworkPolicy(
  runtime: ContainerRuntime,
  context: PolicyContext,
): Promise<GuardedRuntime> {
  const { problem } = await findNft();
  if (problem !== null) {
    const problems = [`NetworkPolicies are not enforced: ${problem}`];
    return { runtime, problems, stop: () => Promise.resolve() };
  }
  const host = networkHost(CNI_DIRECTORY);
  const settings = await filterBridges(host, context);
  const policies = await runNetworkPolicy({
    ...context,
    nft: nftRunner(),
    findPorts: findBridgePorts,
    guard: context.guard ?? await openGuard(),
    async sandboxes() {
      // One whose status is unreadable has no addresses here, and keeps those that are known.
      const running = (await runtime.listSandboxes(undefined, () => {})).filter((one) => one.ready);
      return new Map(running.map(({ ips, podUid }) => [podUid, ips]));
    },
    saved: await readPods(context.root, context.log),
    save: (text) => writeDurably(join(context.root, PODS_FILE), text),
  });
  const admit: RunningNetworkPolicy["admit"] = async (pod) => {
    await host.forgetNeighbours(pod.addresses).catch(({ message }: Error) => {
      context.log(
        "warn",
        "failed to delete old neighbour entries; a new pod may be unreachable for a minute",
        { reason: message },
      );
    });
    await policies.admit(pod);
  };
  const stop = async () => {
    settings.stop();
    await policies.stop();
  };
  return { runtime: guard(runtime, { admit }), problems: [], stop };
}

/**
 * Guards the pods that were isolated in the last run; this needs no server.
 * @param tables those of the kernel
 */
export async function resumeGuard(
  root: string,
  tables: readonly string[],
  log: Log,
): Promise<Guard | undefined> {
  const isolated = (await readPods(root, log))?.isolated;
  if (isolated === undefined) return;
  // The table of 1.4.0 marks no packets to the node, so the guard would drop allowed DNS queries.
  const needsMarks = isolated.egress.length > 0 && tables.includes(TABLE);
  if (needsMarks && !(await runProgram(["nft", `list chain ${TABLE} input`])).success) return;
  const resumed = await openGuard();
  await resumed.set(isolated);
  return resumed;
}

/** For a node that no longer enforces policies: its next start must not guard old addresses. */
export async function forgetPods(root: string): Promise<void> {
  await removeStateFile(join(root, PODS_FILE));
}

function readPods(root: string, log: Log): Promise<SavedPods | null> {
  return readOrSetAside<SavedPods>(
    join(root, PODS_FILE),
    (one) => [one?.pods, one?.addresses, one?.released].every(Array.isArray),
    ({ message }) => log("warn", `network policies: ${message}`),
  );
}

/** Sets the kernel parameters with which packets between pods on one bridge pass nftables. */
async function filterBridges(
  host: NetworkHost,
  { clock, log }: NodeContext,
): Promise<PeriodicTasks> {
  const tasks = new PeriodicTasks({
    clock,
    warn: (message, reason) => log("warn", message, { reason }),
  });
  // A failure here occurs again in the first check, which reports it.
  await host.filterBridges().catch(() => {});
  tasks.repeat(
    "NetworkPolicies between pods of this node might not be enforced",
    5_000,
    async () => {
      const changed = await host.filterBridges();
      if (changed.length > 0) {
        throw new Error(`another program changed ${changed.join(" and ")}; restored the rules`);
      }
    },
  );
  return tasks;
}

/**
 * The same for `balsa kubelet`, whose account must not list all pods: it uses another one.
 * @param kubeconfig file of that account
 * Errors: rejects with StartupError.
 */
export async function guardByKubeconfig(
  runtime: ContainerRuntime,
  kubeconfig: string,
  { parts, print, ...context }: Omit<PolicyContext, "client"> & {
    readonly parts: Part[];
    readonly print: (line: string) => void;
  },
): Promise<GuardedRuntime> {
  const options = await readKubeconfig(kubeconfig);
  const client = createHttpsClient({ ...options, userAgent: "network-policy", protobuf: true });
  parts.push({ name: "client", stop: () => client.close() });
  await reachServer(client, {
    resource: networkPolicies,
    target: { namespace: "default", name: "default" },
    action: "read network policies",
    clock: context.clock,
    print,
  });
  const guarded = await startNetworkPolicy(runtime, { ...context, client });
  const [problem] = guarded.problems;
  if (problem !== undefined) {
    throw new StartupError(problem, "or start without --network-policy-kubeconfig");
  }
  return guarded;
}

/** The kubelet starts containers in a sandbox when `runSandbox` has resolved. */
function guard(
  runtime: ContainerRuntime,
  policies: Pick<RunningNetworkPolicy, "admit">,
): ContainerRuntime {
  const runSandbox: ContainerRuntime["runSandbox"] = async (config, handler) => {
    const id = await runtime.runSandbox(config, handler);
    try {
      const made = (await runtime.listSandboxes(config.metadata.uid)).find((one) => one.id === id);
      await policies.admit({ ...config.metadata, addresses: made?.ips ?? [] });
    } catch (error) {
      await runtime.stopSandbox(id);
      throw error;
    }
    return id;
  };
  return wrapRuntime(runtime, { runSandbox });
}
