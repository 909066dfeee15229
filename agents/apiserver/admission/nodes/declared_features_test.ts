/** Tests of resizes that need a feature of the pod's node. */
import assert from "node:assert/strict";
import { apiTest } from "../../../../tests/fakes/api_server.ts";

const PODS = "/api/v1/namespaces/default/pods";
const FEATURE = "InPlacePodVerticalScalingInitContainers";
const headers = { "content-type": "application/strategic-merge-patch+json" };

apiTest(
  "declared features: only a node with the feature resizes an init container",
  async (api) => {
    const sized = (name: string, cpu: string) => ({ name, resources: { requests: { cpu } } });
    const container = (name: string) => ({ ...sized(name, "1"), image: "i" });
    await api.ask("POST", "/api/v1/nodes", { metadata: { name: "n" } });
    const setStatus = (status: object) =>
      api.ask("PATCH", "/api/v1/nodes/n/status", { status }, { headers });
    await setStatus({ allocatable: { cpu: "16" } });
    const initContainers = [container("init"), { ...container("side"), restartPolicy: "Always" }];
    const spec = { nodeName: "n", initContainers, containers: [container("c")] };
    await api.ask("POST", PODS, { metadata: { name: "p" }, spec });
    const resize = (list: string, name: string) =>
      api.ask("PATCH", `${PODS}/p/resize`, { spec: { [list]: [sized(name, "2")] } }, { headers });
    assert.equal((await resize("containers", "c")).status, 200);
    assert.equal((await resize("initContainers", "side")).status, 200);
    const refused = await resize("initContainers", "init");
    assert.equal(refused.status, 403, refused.text);
    assert.match(refused.json.message, new RegExp(`requires features ${FEATURE} which are not`));
    await setStatus({ declaredFeatures: [FEATURE] });
    assert.equal((await resize("initContainers", "init")).status, 200);
  },
);
