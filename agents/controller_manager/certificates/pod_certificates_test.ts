/** Tests of the ClusterTrustBundle publisher and the cleaner of PodCertificateRequests. */
import assert from "node:assert/strict";
import { ObjectWorld } from "../../../tests/fakes/object_world.ts";
import { clusterTrustBundles, podCertificateRequests } from "../../api/resources.ts";
import { podCertificateCleaner } from "./plan_pod_certificate_cleaning.ts";
import { trustBundlePublisher } from "./trust_bundle_publisher.ts";

Deno.test("the API server's CA is published under its hash, restored, and replaces earlier CAs", async () => {
  const [first, second] = ["abc", "next"].map(trustBundlePublisher);
  const world = new ObjectWorld([first]);
  const bundles = () => world.view.list(clusterTrustBundles);
  const contents = () => bundles().map(({ spec }) => spec.trustBundle).sort();
  await world.run(first, "");
  const [published] = bundles();
  assert.equal(
    published.metadata.name,
    "kubernetes.io:kube-apiserver-serving:ba7816bf8f01cfea414140de",
  );
  assert.deepEqual(await world.run(first, ""), []);
  world.change(clusterTrustBundles, published, { spec: { ...published.spec, trustBundle: "x" } });
  world.create(clusterTrustBundles, { metadata: { name: "own" }, spec: { trustBundle: "own" } });
  await world.run(first, "");
  assert.deepEqual(contents(), ["abc", "own"]);
  assert.deepEqual((await world.run(second, "")).map(({ kind }) => kind), ["create", "delete"]);
  assert.deepEqual(contents(), ["next", "own"]);
});

Deno.test("a PodCertificateRequest is deleted 15 minutes after its creation", async () => {
  const world = new ObjectWorld([podCertificateCleaner]);
  world.create(podCertificateRequests, { metadata: { namespace: "n", name: "r" } });
  world.nowMillis += 14 * 60_000;
  assert.deepEqual(await world.run(podCertificateCleaner, "n/r"), [{
    kind: "requeue",
    afterMillis: 60_000,
  }]);
  world.nowMillis += 60_000;
  await world.run(podCertificateCleaner, "n/r");
  assert.deepEqual(world.view.list(podCertificateRequests), []);
});
