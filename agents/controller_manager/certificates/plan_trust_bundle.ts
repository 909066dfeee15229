/**
 * Publishes the CA of the API server's certificate as the only ClusterTrustBundle of the
 * signer kubernetes.io/kube-apiserver-serving.
 * Source: pkg/controller/certificates/clustertrustbundlepublisher (v1.37).
 */
import { createHash } from "node:crypto";
import type { KubeObject } from "../../api/meta.ts";
import { clusterTrustBundles, namespaces } from "../../api/resources.ts";
import type { Action, Controller, View } from "../../runtime/controller.ts";

const SIGNER = "kubernetes.io/kube-apiserver-serving";

/** The row of run.ts. @param caPem PEM of the CA that signs the API server's certificate */
export function trustBundlePublisher(caPem: string): Controller {
  const hash = createHash("sha256").update(caPem).digest("hex").slice(0, 24);
  const wanted = {
    apiVersion: "certificates.k8s.io/v1",
    kind: "ClusterTrustBundle",
    metadata: { name: `${SIGNER.replace("/", ":")}:${hash}` },
    spec: { signerName: SIGNER, trustBundle: caPem },
  };
  return {
    name: "kube-apiserver-serving-clustertrustbundle-publisher-controller",
    workers: 1,
    watches: [
      { resource: clusterTrustBundles, keysOf: (bundle) => isOfSigner(bundle) ? [SIGNER] : [] },
      // This namespace always exists, so it causes the first plan.
      {
        resource: namespaces,
        keysOf: ({ metadata }) => metadata.name === "default" ? [SIGNER] : [],
      },
    ],
    plan: (_key, { view }) => planTrustBundle(wanted, view),
  };
}

function isOfSigner({ spec }: KubeObject): boolean {
  return spec?.signerName === SIGNER;
}

/** Bundles of earlier CAs are deleted last, so that the signer is never without one. */
function planTrustBundle(wanted: KubeObject, view: View): Action[] {
  const resource = clusterTrustBundles;
  const bundles = view.list(resource).filter(isOfSigner);
  const found = bundles.find(({ metadata }) => metadata.name === wanted.metadata.name);
  const deletes = bundles.filter((bundle) => bundle !== found)
    .map((object): Action => ({ kind: "delete", resource, object }));
  if (found === undefined) {
    return [{ kind: "create", resource, object: wanted, mayExist: true }, ...deletes];
  }
  if (found.spec.trustBundle === wanted.spec.trustBundle) return deletes;
  return [{ kind: "update", resource, object: { ...found, spec: wanted.spec } }, ...deletes];
}
