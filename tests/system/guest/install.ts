/** Installs a single-machine cluster in the guest, with the commands that an operator types. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { Kubectl } from "../cluster.ts";
import { NODE_ADDRESS, NODE_NAME } from "./base_image.ts";
import type { Guest } from "./machine.ts";
import { BALSA } from "./payload.ts";

export const API_PORT = 6443;

/** The guest's cluster, as this machine reaches it. */
export interface GuestCluster {
  readonly guest: Guest;
  readonly kubeconfig: string;
  readonly kubectl: Kubectl;
}

/** Resolves when the node is ready. */
export async function installCluster(guest: Guest): Promise<GuestCluster> {
  await guest.shell(`${BALSA} install server
${BALSA} install agent
systemctl enable --now balsa-server`);
  // Repeated logins would slow the server's start.
  const config = await guest.shell(`until test -s /var/lib/balsa/kubeconfig; do sleep 2; done
cat /var/lib/balsa/kubeconfig`);
  const kubeconfig = join(guest.directory, "kubeconfig");
  const server = `https://127.0.0.1:${guest.port(API_PORT)}`;
  await Deno.writeTextFile(kubeconfig, config.replace(/https:\/\/[\d.]+:\d+/, server));
  const kubectl = new Kubectl("kubectl-1.36", { dataDir: guest.directory, kubeconfig });
  const cluster = { guest, kubeconfig, kubectl };
  await guest.eventually(() => kubectl.ok("get --raw /readyz"));

  const printed = await guest.eventually(() => guest.shell(`${BALSA} token create`));
  const token = /--token (\S+)/.exec(printed)?.[1];
  assert(token !== undefined, printed);
  await apply(cluster, [{
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "ClusterRoleBinding",
    metadata: { name: `balsa:ingress:${NODE_NAME}` },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "balsa:ingress" },
    subjects: [{ kind: "User", name: `system:node:${NODE_NAME}` }],
  }]);
  await guest.shell(
    `(umask 077; cat > /etc/balsa/token)
cat >> /etc/balsa/agent.yaml <<END
server: https://${NODE_ADDRESS}:${API_PORT}
token-file: /etc/balsa/token
ingress: "on"
END
systemctl enable --now balsa-agent`,
    token,
  );
  const ready = `get node ${NODE_NAME} -o jsonpath={.status.conditions[?(@.type=="Ready")].status}`;
  await guest.eventually(async () => assert.equal(await kubectl.ok(ready), "True"));
  return cluster;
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
