/** Tests of requesting certificates and tokens with the real kubectl. */
import "reflect-metadata";
import assert from "node:assert/strict";
import { join } from "node:path";
import { PemConverter, Pkcs10CertificateRequestGenerator } from "@peculiar/x509";
import { HOLLOW, Kubectl, withCluster } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

/**
 * Creates a key in `directory`.
 * @returns the manifest of a request for its certificate
 */
async function requestFor(
  directory: string,
  name: string,
  { subject, signer }: { readonly subject: string; readonly signer: string },
): Promise<string> {
  const keys = await crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const key = PemConverter.encode(
    await crypto.subtle.exportKey("pkcs8", keys.privateKey),
    "PRIVATE KEY",
  );
  await Deno.writeTextFile(join(directory, `${name}.key`), key, { mode: 0o600 });
  const request = await Pkcs10CertificateRequestGenerator.create({
    name: subject,
    keys,
    signingAlgorithm: ALGORITHM,
  });
  return JSON.stringify({
    apiVersion: "certificates.k8s.io/v1",
    kind: "CertificateSigningRequest",
    metadata: { name },
    spec: {
      request: btoa(request.toString("pem")),
      signerName: `kubernetes.io/${signer}`,
      expirationSeconds: 86_400,
      usages: ["digital signature", "client auth"],
    },
  });
}

systemTest(
  "requested certificates and tokens can be used to log in",
  ["kubectl-1.36"],
  () =>
    withCluster(HOLLOW, async (cluster) => {
      const kubectl = new Kubectl("kubectl-1.36", cluster);
      const directory = cluster.dataDir;
      const ann = { subject: "O=dev, CN=ann", signer: "kube-apiserver-client" };
      await kubectl.ok("create -f -", await requestFor(directory, "ann", ann));
      assert.match(await kubectl.ok("get csr ann"), /24h +Pending/);
      await kubectl.ok("certificate approve ann");
      await kubectl.until("get csr ann", (text) => text.includes("Approved,Issued"));
      const issued = await kubectl.ok("get csr ann -o jsonpath={.status.certificate}");
      await Deno.writeTextFile(join(directory, "ann.crt"), atob(issued));
      const files = ["crt", "key"].map((end) => join(directory, `ann.${end}`));
      const login = `--client-certificate=${files[0]} --client-key=${files[1]}`;
      await kubectl.ok(`config set-credentials ann ${login}`);
      const who = await kubectl.ok("auth whoami --user=ann");
      assert.match(who, /Username +ann\n/);
      assert.match(who, /Groups +\[dev system:authenticated\]/);

      await kubectl.ok("create -f -", MANIFESTS.join("\n---\n"));
      await useAccountToken(kubectl, await joinByToken(kubectl, directory));
    }),
);

const JOINING = { id: "abcdef", secret: "0123456789abcdef" };

const MANIFESTS = [
  `apiVersion: v1
kind: Secret
metadata: {name: bootstrap-token-${JOINING.id}, namespace: kube-system}
type: bootstrap.kubernetes.io/token
stringData:
  token-id: ${JOINING.id}
  token-secret: ${JOINING.secret}
  auth-extra-groups: system:bootstrappers:kubeadm:default-node-token
  usage-bootstrap-authentication: "true"
  usage-bootstrap-signing: "true"
`,
  "{apiVersion: v1, kind: ServiceAccount, metadata: {name: bot}}",
  `apiVersion: v1
kind: Secret
metadata: {name: bot, annotations: {kubernetes.io/service-account.name: bot}}
type: kubernetes.io/service-account-token
`,
];

/**
 * A machine with only a token finds the cluster, and obtains its kubelet's certificate
 * automatically.
 */
async function joinByToken(kubectl: Kubectl, directory: string): Promise<Kubectl> {
  const path = "/api/v1/namespaces/kube-public/configmaps/cluster-info";
  const published = await kubectl.until(
    `get --raw ${path} --as system:anonymous`,
    (text) => text.includes(`"jws-kubeconfig-${JOINING.id}"`),
  );
  const kubeconfig = join(directory, "cluster-info.yaml");
  await Deno.writeTextFile(kubeconfig, JSON.parse(published).data.kubeconfig);
  const joining = new Kubectl("kubectl-1.36", { dataDir: directory, kubeconfig });
  const signer = "kube-apiserver-client-kubelet";
  const node = { subject: "O=system:nodes, CN=system:node:n9", signer };
  const login = `--token=${JOINING.id}.${JOINING.secret}`;
  await joining.ok(`create -f - ${login}`, await requestFor(directory, "n9", node));
  await joining.until(`get csr n9 ${login}`, (text) => text.includes("Approved,Issued"));
  return joining;
}

/**
 * The long-lived token of a service account, in the secret that names it.
 * @param bot has the cluster's address and CA, but no credentials
 */
async function useAccountToken(kubectl: Kubectl, bot: Kubectl): Promise<void> {
  const path = "get secret bot -o jsonpath={.data.token}";
  const token = await kubectl.until(path, (text) => text !== "");
  const login = `--token=${atob(token)}`;
  assert.match(await bot.ok(`auth whoami ${login}`), /system:serviceaccount:default:bot\n/);
  await kubectl.ok("delete serviceaccount bot");
  await kubectl.until("get secrets -o name", (text) => !text.includes("secret/bot"));
  assert.match(await bot.refused(`auth whoami ${login}`), /must be logged in/);
}
