/** Tests of a container's environment: sources, order, expansion, missing references. */
import assert from "node:assert/strict";
import fc from "fast-check";
import type { KubeObject } from "../../api/meta.ts";
import type { Pod } from "../../api/types.ts";
import {
  expand,
  expandAll,
  expandSubPath,
  resolveEnvironment,
  serviceEnvironment,
} from "./environment.ts";

const POD: Pod = {
  metadata: { name: "web", namespace: "default", uid: "u1", labels: { app: "w" } },
  spec: { nodeName: "n1", containers: [] },
};

function resolve(container: object, pod = POD) {
  const objects: Record<string, KubeObject> = {
    "configMap/settings": { metadata: {}, data: { A: "1", B: "2" } },
    "secret/keys": { metadata: {}, data: { PASS: btoa("s3cret") } },
  };
  return resolveEnvironment(
    pod,
    { name: "c", ...container },
    {
      lookup: (kind, name) => Promise.resolve(objects[`${kind}/${name}`] ?? null),
      services: () => Promise.resolve([]),
      hostIPs: ["192.0.2.1", "2001:db8::1"],
      podIPs: ["10.0.0.1"],
      allocatable: { cpu: "4", memory: "8Gi" },
      volumeFile: (volume, path) =>
        Promise.resolve(volume === "v" && path === "a" ? "A='1'" : null),
    },
  );
}

const asObject = (pairs: { name: string; value: string }[]) =>
  Object.fromEntries(pairs.map(({ name, value }) => [name, value]));

Deno.test("environment: literals, references, pod fields and resources, and the last value of a name is used", async () => {
  const env = await resolve({
    resources: { limits: { cpu: "1500m", memory: "64Mi" } },
    envFrom: [{ configMapRef: { name: "settings" }, prefix: "P_" }],
    env: [
      { name: "P_A", value: "over" },
      { name: "JOINED", value: "$(P_A)-$(P_B)-$$(P_A)-$(NONE)" },
      { name: "PASS", valueFrom: { secretKeyRef: { name: "keys", key: "PASS" } } },
      { name: "IP", valueFrom: { fieldRef: { fieldPath: "status.podIP" } } },
      { name: "HOST", valueFrom: { fieldRef: { fieldPath: "status.hostIP" } } },
      { name: "HOSTS", valueFrom: { fieldRef: { fieldPath: "status.hostIPs" } } },
      { name: "APP", valueFrom: { fieldRef: { fieldPath: "metadata.labels['app']" } } },
      { name: "CPU", valueFrom: { resourceFieldRef: { resource: "limits.cpu" } } },
      {
        name: "MEM",
        valueFrom: { resourceFieldRef: { resource: "limits.memory", divisor: "1Mi" } },
      },
      { name: "GONE", valueFrom: { configMapKeyRef: { name: "x", key: "y", optional: true } } },
    ],
  });
  assert.deepEqual(asObject(env), {
    P_A: "over",
    P_B: "2",
    JOINED: "over-2-$(P_A)-$(NONE)",
    PASS: "s3cret",
    IP: "10.0.0.1",
    HOST: "192.0.2.1",
    HOSTS: "192.0.2.1,2001:db8::1",
    APP: "w",
    CPU: "2",
    MEM: "64",
  });
});

Deno.test("without a limit, limits.memory is the node's allocatable amount, and requests.memory is 0", async () => {
  const value = (resource: string) => ({ valueFrom: { resourceFieldRef: { resource } } });
  const env = await resolve({
    resources: { limits: { cpu: "100m" } },
    env: [
      { name: "CPU", ...value("limits.cpu") },
      { name: "MEM", ...value("limits.memory") },
      { name: "ASKED", ...value("requests.memory") },
    ],
  });
  assert.deepEqual(asObject(env), { CPU: "1", MEM: String(8 * 2 ** 30), ASKED: "0" });
});

Deno.test("the limit of a pod replaces the one that its container lacks", async () => {
  const env = ["limits.cpu", "limits.memory"].map((resource) => ({
    name: resource,
    valueFrom: { resourceFieldRef: { resource } },
  }));
  const pod = { ...POD, spec: { ...POD.spec, resources: { limits: { memory: "2Ki" } } } };
  const values = async (limits: object) =>
    Object.values(asObject(await resolve({ env, resources: { limits } }, pod)));
  assert.deepEqual(await values({}), ["4", "2048"]);
  assert.deepEqual(await values({ memory: "1Ki" }), ["4", "1024"]);
});

Deno.test("a missing Secret, ConfigMap or key is reported by name", async () => {
  const secret = { name: "S", valueFrom: { secretKeyRef: { name: "none", key: "k" } } };
  await assert.rejects(resolve({ env: [secret] }), /secret "none" not found/);
  const key = { name: "S", valueFrom: { configMapKeyRef: { name: "settings", key: "Z" } } };
  await assert.rejects(
    resolve({ env: [key] }),
    /couldn't find key Z in ConfigMap default\/settings/,
  );
  assert.deepEqual(
    await resolve({ envFrom: [{ configMapRef: { name: "x", optional: true } }] }),
    [],
  );
});

Deno.test("expansion keeps unknown names, and $$ is an escaped dollar sign", () => {
  assert.equal(expand("$(A) $(B) $$(A) $", new Map([["A", "x"]])), "x $(B) $(A) $");
});

Deno.test("Services are available as environment variables", () => {
  const service = {
    metadata: { name: "my-db" },
    spec: { clusterIP: "10.96.0.9", ports: [{ name: "sql", port: 5432 }] },
  };
  const env = serviceEnvironment([service]);
  assert.equal(env.MY_DB_SERVICE_HOST, "10.96.0.9");
  assert.equal(env.MY_DB_SERVICE_PORT_SQL, "5432");
  assert.equal(env.MY_DB_PORT_5432_TCP_ADDR, "10.96.0.9");
});

Deno.test("subPathExpr requires all its variables, and a relative path", () => {
  const values = new Map([["POD", "web-0"], ["EMPTY", ""], ["ROOT", "/tmp"]]);
  assert.equal(expandSubPath("logs/$(POD)/$$x", values), "logs/web-0/$x");
  assert.throws(() => expandSubPath("$(EMPTY)/$(NONE)", values), /missing value for EMPTY, NONE/);
  assert.throws(() => expandSubPath("$(ROOT)", values), /"\/tmp" must not be an absolute path/);
});

Deno.test("fileKeyRef reads a variable from a file that an init container wrote", async () => {
  const env = (key: string, path = "a", optional = false) =>
    resolve({
      env: [{ name: "X", valueFrom: { fileKeyRef: { volumeName: "v", path, key, optional } } }],
    });
  assert.deepEqual(await env("A"), [{ name: "X", value: "1" }]);
  assert.deepEqual([...await env("B", "a", true), ...await env("A", "b", true)], []);
  await assert.rejects(env("B"), /file a of volume "v": it has no value for B/);
  await assert.rejects(env("A", "b"), /file b of volume "v": it does not exist/);
});

Deno.test("references can't multiply an environment or a command beyond Linux's limit", async () => {
  const env = Array.from({ length: 24 }, (_, index) => ({
    name: `V${index + 1}`,
    value: `$(V${index})$(V${index})`,
  }));
  await assert.rejects(resolve({ env }), /exceeds Linux's limit of 6 MiB/);
  const values = new Map([["A", "a".repeat(100_000)]]);
  assert.equal(expandAll(Array(50).fill("$(A)"), values).length, 50);
  assert.throws(() => expandAll(Array(70).fill("$(A)"), values), /exceeds Linux's limit/);
});

Deno.test("expansion equals its definition for any text", () => {
  const values = new Map([["A", "$(A)"], ["", "empty"]]);
  const byDefinition = (text: string) =>
    text.replace(
      /\$\$|\$\(([^)]*)\)/g,
      (whole, name?: string) => name === undefined ? "$" : values.get(name) ?? whole,
    );
  const texts = fc.string({ unit: fc.constantFrom("$", "(", ")", "A", "$(A)") });
  fc.assert(fc.property(texts, (text) => expand(text, values) === byDefinition(text)));
});
