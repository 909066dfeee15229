/** Tests that pods of manifests get the times and constraints that a cluster would give them. */
import assert from "node:assert/strict";
import { readManifests } from "./manifests.ts";

const read = (...objects: string[]) =>
  readManifests([{ name: "f", text: objects.join("\n---\n") }]);
const objectOf = (version: string, kind: string, metadata: string, rest: string) =>
  `apiVersion: ${version}\nkind: ${kind}\nmetadata: {${metadata}}\n${rest}`;
const CONTAINERS = "containers: [{name: c, image: x}]";
const TEMPLATE = `template: {metadata: {labels: {app: a}}, spec: {${CONTAINERS}}}`;

Deno.test("a Job's own arrival applies, and its own duration is reported", () => {
  const metadata = "name: late, annotations: {balsa.dev/arrival: 20m, balsa.dev/duration: 1m}";
  const { pods, assumptions } = read(objectOf("batch/v1", "Job", metadata, `spec: {${TEMPLATE}}`));
  assert.equal(pods[0].arrivalMillis, 1_200_000);
  assert.match(assumptions!.join(), /^balsa.dev\/duration on Job late is ignored/);
});

Deno.test("pods are spread and follow bound volumes; other claims and finished pods are reported", () => {
  const podOf = (name: string) =>
    objectOf(
      "v1",
      "Pod",
      `name: ${name}`,
      `spec: {${CONTAINERS}, volumes: [{name: v, persistentVolumeClaim: {claimName: ${name}}}]}`,
    );
  const terms = "[{matchExpressions: [{key: rack, operator: In, values: [b]}]}]";
  const { pods: [web, db, fresh], assumptions, skipped } = read(
    objectOf(
      "apps/v1",
      "Deployment",
      "name: web",
      `spec: {selector: {matchLabels: {app: a}}, ${TEMPLATE}}`,
    ),
    ...[podOf("db"), podOf("fresh"), `${podOf("done")}\nstatus: {phase: Succeeded}`],
    objectOf("v1", "PersistentVolumeClaim", "name: db", "spec: {volumeName: disk}"),
    objectOf("v1", "PersistentVolumeClaim", "name: fresh", "spec: {}"),
    objectOf(
      "v1",
      "PersistentVolume",
      "name: disk",
      `spec: {nodeAffinity: {required: {nodeSelectorTerms: ${terms}}}}`,
    ),
  );
  assert.deepEqual(web.spec.defaultSpreadSelector, [{ key: "app", operator: "In", values: ["a"] }]);
  assert.deepEqual(db.spec.volumes.boundTerms[0][0].expressions[0].values, ["b"]);
  assert.equal(fresh.spec.volumes.rejection, "");
  assert.match(assumptions!.join(), /unbound or missing claim are ignored, such as those of fresh/);
  assert.deepEqual(skipped.map(({ reason }) => reason), ["done has finished"]);
});
