/** A real kube-apiserver with an audit log, two users with tokens, and the chosen components. */
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { join } from "node:path";
import { issueCertificate, makeAuthority } from "../../agents/apiserver/auth/certificates.ts";
import { namespaces } from "../../agents/api/resources.ts";
import type { Client } from "../../agents/client/client.ts";
import { createHttpsClient } from "../../agents/client/https.ts";
import { formatForkKubeconfig } from "../../agents/lab/fork/fork_files.ts";
import { freePort } from "../free_port.ts";
import { requireTool } from "./tools.ts";
import { untilPasses } from "../until.ts";

export interface BareKubernetes {
  readonly client: Client;
  /** Of the administrator, and of the user `reader`, who has no roles. */
  readonly kubeconfigs: Readonly<Record<"admin" | "reader", string>>;
  /** The client URL of its etcd. */
  readonly etcd: string;
  /** One JSON line for each request of `reader`. */
  readonly auditLog: string;
  stop(): Promise<void>;
}

const START_MILLIS = 300_000;
const AUDIT_POLICY = {
  ...{ apiVersion: "audit.k8s.io/v1", kind: "Policy", omitStages: ["ResponseComplete"] },
  rules: [{ level: "Metadata", users: ["reader"] }],
};

/** kube-controller-manager exits if the server is not healthy within ten seconds. */
async function untilHealthy({ ca, server }: Record<"ca" | "server", string>, token: string) {
  using client = Deno.createHttpClient({ caCerts: [ca] });
  const options = { client, headers: { authorization: `Bearer ${token}` } };
  const read = async () => await (await fetch(`${server}/healthz`, options)).text();
  await untilPasses(async () => assert.equal(await read(), "ok"), 300, START_MILLIS);
}

type Program = "kube-apiserver" | "kube-scheduler" | "kube-controller-manager";

export function programOf(name: Program, directory?: string): string {
  return directory === undefined ? requireTool(name) : join(directory, name);
}

/**
 * @param flags by program; kube-apiserver always runs
 * @param programs a directory with another version of them
 */
export async function startBareKubernetes(
  { "kube-apiserver": flags = [], ...components }: Partial<Record<Program, readonly string[]>>,
  programs?: string,
): Promise<BareKubernetes> {
  const directory = await Deno.makeTempDir({ prefix: "balsa-kubernetes-" });
  const write = (name: string, text: string) => {
    Deno.writeTextFileSync(join(directory, name), text, { mode: 0o600 });
    return join(directory, name);
  };
  const validity = { nowMillis: Date.now(), lifetimeMillis: 86_400_000 };
  const authority = await makeAuthority({ commonName: "test", ...validity });
  const request = { subject: { commonName: "test" }, names: ["127.0.0.1"], ...validity };
  const serving = await issueCertificate(authority, { ...request, usage: "server" });
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const signing = write("sa.key", privateKey.export({ type: "pkcs8", format: "pem" }).toString());
  const [admin, reader] = [crypto.randomUUID(), crypto.randomUUID()];
  const [etcd, peer, port] = [...[1, 2].map(() => `http://127.0.0.1:${freePort()}`), freePort()];
  const cluster = { server: `https://127.0.0.1:${port}`, ca: authority.certificate };
  const kubeconfigs = {
    admin: write("admin", formatForkKubeconfig("real", { ...cluster, token: admin })),
    reader: write("reader", formatForkKubeconfig("real", { ...cluster, token: reader })),
  };
  const children: Deno.ChildProcess[] = [];
  const run = (program: string, args: readonly string[]) => {
    const options = {
      args: args as string[],
      env: { GOGC: "400" },
      stdout: "null",
      stderr: "null",
    } as const;
    children.push(new Deno.Command(program, options).spawn());
  };
  const client = createHttpsClient({ ...cluster, token: admin });
  const stop = async () => {
    client.close();
    for (const child of children) {
      await Promise.try(() => child.kill("SIGKILL")).catch(() => {});
      await child.status;
    }
    await Deno.remove(directory, { recursive: true });
  };
  run(requireTool("etcd-3.5"), [
    ...[`--data-dir=${directory}/etcd`, "--unsafe-no-fsync", `--initial-cluster=default=${peer}`],
    ...[`--listen-client-urls=${etcd}`, `--advertise-client-urls=${etcd}`],
    ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
  ]);
  const auditLog = join(directory, "audit.log");
  run(programOf("kube-apiserver", programs), [
    ...[`--etcd-servers=${etcd}`, "--bind-address=127.0.0.1", `--secure-port=${port}`],
    ...["--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"],
    `--tls-cert-file=${write("tls.crt", serving.certificate)}`,
    `--tls-private-key-file=${write("tls.key", serving.key)}`,
    `--token-auth-file=${write("tokens", `${admin},admin,1,system:masters\n${reader},reader,2\n`)}`,
    ...["--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/16"],
    "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition",
    ...["--service-account-issuer=https://kubernetes.default.svc", `--audit-log-path=${auditLog}`],
    ...[`--service-account-key-file=${signing}`, `--service-account-signing-key-file=${signing}`],
    `--audit-policy-file=${write("audit.json", JSON.stringify(AUDIT_POLICY))}`,
    ...flags,
  ]);
  await untilPasses(() => client.get(namespaces, { name: "default" }), 300, START_MILLIS)
    .then(() => untilHealthy(cluster, admin))
    .catch(async (cause) => {
      await stop();
      throw new Error("kube-apiserver is not ready", { cause });
    });
  for (const [tool, flags] of Object.entries(components)) {
    run(programOf(tool as Program, programs), [
      ...[`--kubeconfig=${kubeconfigs.admin}`, "--leader-elect=false", "--secure-port=0"],
      ...["--kube-api-qps=5000", "--kube-api-burst=5000", ...flags],
    ]);
  }
  return { client, kubeconfigs, etcd: String(etcd), auditLog, stop };
}
