/** Installs a single-machine cluster in the guest, with the commands of the guide. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { projectRoot } from "../../source_tree.ts";
import { Kubectl } from "../../system/cluster.ts";
import type { Guest } from "./machine.ts";
import { DOWNLOADS, USE_CACHE } from "./payload.ts";
import { STATEFUL, WEB } from "./workload.ts";

export const API_PORT = 6443;

/** The guest's cluster, as this machine reaches it. */
export interface GuestCluster {
  readonly guest: Guest;
  readonly kubeconfig: string;
  readonly kubectl: Kubectl;
}

async function readGuide(): Promise<string> {
  const page = await Deno.readTextFile(
    join(projectRoot(), "agents/docs/clusters/run_a_cluster.md"),
  );
  const commands = /^## On real machines\n[^]*?\n((?: {4}.+\n)+)/m.exec(page)![1];
  assert.equal(commands.trim().split("\n").length, 3, commands);
  return commands;
}

/** Resolves when a pod has run, and the application's manifest is in place. */
export async function installCluster(guest: Guest): Promise<GuestCluster> {
  const manifest = [...WEB, ...STATEFUL].map((object) => JSON.stringify(object)).join("\n---\n");
  await guest.shell(`cat > ${DOWNLOADS}/app.yaml`, manifest);
  const printed = await guest.shell(`${USE_CACHE}\ncd ${DOWNLOADS}\n${await readGuide()}`);
  for (const line of guest.runtime.setupLines) assert.match(printed, line);
  assert.match(printed, /^ready: the node node1 has run a pod$/m);
  return await copyKubeconfig(guest, printed);
}

/** @param printed the output of `balsa setup` */
export async function copyKubeconfig(guest: Guest, printed: string): Promise<GuestCluster> {
  const config = await guest.shell(`cat ${/KUBECONFIG=(\S+)/.exec(printed)?.[1]}`);
  const kubeconfig = join(guest.directory, "kubeconfig");
  const server = `https://127.0.0.1:${guest.port(API_PORT)}`;
  await Deno.writeTextFile(kubeconfig, config.replace(/https:\/\/[\d.]+:\d+/, server));
  const kubectl = new Kubectl("kubectl-1.36", { dataDir: guest.directory, kubeconfig });
  return { guest, kubeconfig, kubectl };
}

/** The services have reported that they are ready, and the setup has left no token. */
export async function checkServices({ guest, kubectl }: GuestCluster): Promise<void> {
  const facts = await guest.shell(`conntrack --version
systemctl show --property Type,ActiveState balsa-server balsa-agent
journalctl --unit balsa-server --unit balsa-agent --output cat | grep '^  stop'
sysctl kernel.panic kernel.panic_on_oops vm.overcommit_memory
ls /etc/balsa`);
  assert.equal(facts.match(/^Type=notify\nActiveState=active$/gm)?.length, 2, facts);
  assert.match(facts, /systemctl stop balsa-server; [^]*systemctl stop balsa-agent; /);
  assert.match(facts, /panic = 10\n.*oops = 1\n.*memory = 1\n/);
  assert.doesNotMatch(facts, /token|Ctrl-C/);
  const secrets = await guest.eventually(() => kubectl.ok("get secrets -n kube-system -o name"));
  assert.doesNotMatch(secrets, /bootstrap-token/);
  const runtime = "get nodes -o jsonpath={.items[*].status.nodeInfo.containerRuntimeVersion}";
  assert.equal(
    (await guest.eventually(() => kubectl.ok(runtime))).split(":")[0],
    guest.runtime.name,
  );
}

/** Repeats the request if it fails: the emulated server can exceed its own timeouts. */
export async function apply(
  { guest, kubectl }: GuestCluster,
  items: readonly object[],
): Promise<void> {
  const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  // kubectl's own validation would download the OpenAPI documents.
  await guest.eventually(() => kubectl.ok("apply --server-side --validate=false -f -", list));
}
