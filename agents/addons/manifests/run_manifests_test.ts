/**
 * Tests of the manifests directory with a real API server: upgrades, data of users, other servers.
 */
import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { ADMIN, apiTest, type RealApi } from "../../../tests/fakes/api_server.ts";
import { definitionOf } from "../../../tests/fakes/generic_chart.ts";
import {
  chart,
  claim,
  formatObjects,
  job,
  objectOf,
  withMetadata,
} from "../../../tests/fakes/manifest_objects.ts";
import type { KubeObject } from "../../api/meta.ts";
import {
  configMaps,
  cronJobs,
  customResourceDefinitions,
  deployments,
  jobs,
  namespaces,
  persistentVolumeClaims,
  pods,
  resourceQuotas,
  secrets,
  serviceAccounts,
} from "../../api/resources.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { createInProcessClient } from "../../client/in_process.ts";
import { observeKeptObjects } from "../../operations/status/kept_objects.ts";
import { HELM_CHART_DEFINITION, helmCharts } from "../helm/helm_chart.ts";
import { CONTENTS } from "../helm/revisions.ts";
import { checksumOf, readManifests } from "./read_manifests.ts";
import { forgetRecords } from "./record_store.ts";
import { Manifests } from "./run_manifests.ts";

const RECORDS = { namespace: "kube-system", labelSelector: "balsa.dev/manifest" };

const configMap = (name: string, value = "1") =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}}\ndata: {v: "${value}"}\n---\n`;

/** A server with a directory whose files were written long ago. */
class Server {
  readonly files = new Map<string, string>();
  readonly logged: string[] = [];
  readonly client;
  readonly #api: RealApi;
  readonly #manifests: Manifests;

  constructor(api: RealApi, server = "") {
    this.#api = api;
    this.client = createInProcessClient({ port: api.server.port, user: ADMIN });
    this.#manifests = new Manifests("dir", {
      client: this.client,
      clock: api.clock,
      log: (_level, message, fields) =>
        this.logged.push(message + (fields ? ` ${JSON.stringify(fields)}` : "")),
      server,
      read: () => {
        const files = [...this.files].map(([path, text]) =>
          [path, { text, modifiedMillis: 1 }] as const
        );
        return Promise.resolve({ files: new Map(files), problems: new Map() });
      },
    });
  }

  async pass(seconds: number): Promise<void> {
    for (let second = 0; second <= seconds; second += 3) {
      await this.#manifests.poll();
      this.#api.clock.advance(3000);
    }
  }

  async write(objects: readonly KubeObject[], seconds = 6): Promise<void> {
    this.files.set("a.yaml", formatObjects(objects));
    await this.pass(seconds);
  }

  async problem(): Promise<string> {
    return (await this.client.list(configMaps, RECORDS)).items[0].data.problem;
  }

  /** As `balsa status` lists them. */
  async kept(): Promise<readonly string[]> {
    const kept = await observeKeptObjects(this.client);
    return kept.map(({ objects, reason }) => `${objects.join(", ")}: ${reason}`).sort();
  }

  isDeleted(name: string): boolean {
    return this.logged.some((one) => one.startsWith("deleted") && one.includes(`"${name}"`));
  }

  async names(): Promise<readonly string[]> {
    const { items } = await this.client.list(configMaps, { namespace: "default" });
    return items.map(({ metadata }) => metadata.name!).filter((name) => !/^kube-/.test(name));
  }
}

/** The format of earlier versions: the name has no hash, and the data no server. */
function oldRecord(name: string, file: string, text: string, objects: readonly string[]) {
  const references = objects.map((name) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    namespace: "default",
    name,
  }));
  return {
    metadata: { name, namespace: "kube-system", labels: { "balsa.dev/manifest": "true" } },
    data: { file, checksum: checksumOf(text), objects: JSON.stringify(references), problem: "" },
  } as KubeObject;
}

apiTest("records of an earlier version are continued under their new names", async (api) => {
  const server = new Server(api);
  const text = configMap("one") + configMap("two");
  server.files.set("apps/web.yaml", text);
  await server.pass(3);
  // Restores the state that the earlier version would have stored; `two` is removed from the file
  // during the upgrade.
  await server.client.deleteCollection(configMaps, RECORDS);
  const old = oldRecord("manifest-apps-web.yaml", "apps/web.yaml", text, ["one", "two"]);
  await server.client.create(configMaps, old);
  const upgraded = new Server(api);
  upgraded.files.set("apps/web.yaml", configMap("one"));
  await upgraded.pass(6);
  assert.deepEqual(await upgraded.names(), ["one", "two"]);
  const { items } = await upgraded.client.list(configMaps, RECORDS);
  assert.deepEqual(items.map(({ data }) => data.file), ["apps/web.yaml"]);
  assert.notEqual(items[0].metadata.name, "manifest-apps-web.yaml");
  await upgraded.pass(20);
  assert.deepEqual(await upgraded.names(), ["one"]);
});

apiTest(
  "an upgrade restores objects that two files with one record name had deleted",
  async (api) => {
    const server = new Server(api);
    const [shop, blog] = [configMap("shop"), configMap("blog")];
    await server.client.create(configMaps, oldRecord("manifest-yaml", "блог.yaml", blog, ["blog"]));
    server.files.set("магазин.yaml", shop).set("блог.yaml", blog);
    await server.pass(60);
    assert.deepEqual(await server.names(), ["blog", "shop"]);
  },
);

apiTest(
  "a namespace is deleted two minutes after it was removed from the last file",
  async (api) => {
    const server = new Server(api);
    const shop = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n";
    server.files.set("a.yaml", shop);
    await server.pass(3);
    server.files.set("a.yaml", "# moved\n");
    await server.pass(100);
    const found = async () =>
      (await server.client.get<KubeObject>(namespaces, { name: "shop" })).metadata
        .deletionTimestamp;
    assert.equal(await found(), undefined);
    assert.deepEqual(server.logged, [
      "no manifest names an object any more; it will be deleted in 120 s " +
      '{"kind":"Namespace","name":"shop"}',
    ]);
    await server.pass(30);
    assert.notEqual(await found(), undefined);
  },
);

apiTest("an interrupted upload deletes nothing, whenever it is resumed", async (api) => {
  const server = new Server(api);
  const text = configMap("one") + configMap("two");
  server.files.set("a.yaml", text);
  await server.pass(3);
  server.files.set("a.yaml", text.slice(0, text.indexOf("two") - 12));
  await server.pass(600);
  assert.deepEqual(await server.names(), ["one", "two"]);
  assert.equal(server.logged.length, 1);
  assert.match(server.logged[0], /^dir\/a\.yaml ends within a line of its previous version/);
  // Users remove whole lines.
  server.files.set("a.yaml", configMap("one").trimEnd());
  await server.pass(60);
  assert.deepEqual(await server.names(), ["one"]);
});

apiTest(
  "an object that was removed from a file is deleted, also if the file is then renamed",
  async (api) => {
    const server = new Server(api);
    server.files.set("a.yaml", configMap("one") + configMap("two") + configMap("three"));
    await server.pass(3);
    server.files.set("a.yaml", configMap("one") + configMap("three"));
    await server.pass(6);
    server.files.delete("a.yaml");
    server.files.set("b.yaml", configMap("one"));
    await server.pass(30);
    // `three` was removed together with its file, which keeps its objects.
    assert.deepEqual(await server.names(), ["one", "three"]);
    const { items } = await server.client.list(configMaps, RECORDS);
    assert.deepEqual(items.map(({ data }) => [data.file, data.dropped]), [
      ["a.yaml", "[]"],
      ["b.yaml", "[]"],
    ]);
  },
);

apiTest("an object whose record a crash has lost is deleted, and a user's is not", async (api) => {
  const server = new Server(api);
  const { client } = server;
  await client.create(configMaps, { metadata: { namespace: "default", name: "mine" } });
  const patch = client.patch.bind(client);
  client.patch = (resource, target, ...rest) =>
    target.name === "mine" ? Promise.reject(new Error("crash")) : patch(resource, target, ...rest);
  server.files.set("a.yaml", configMap("one") + configMap("mine"));
  await assert.rejects(server.pass(3), /crash/);
  const restarted = new Server(api);
  assert.deepEqual(await restarted.names(), ["mine", "one"]);
  await restarted.write([], 30);
  assert.deepEqual(await restarted.names(), ["mine"]);
});

apiTest("no object is deleted because the clock jumps", async (api) => {
  const server = new Server(api);
  server.files.set("a.yaml", configMap("one"));
  await server.pass(3);
  server.files.set("a.yaml", "# moves to another file\n");
  await server.pass(3);
  api.clock.jump(3_600_000);
  await server.pass(3);
  assert.deepEqual(await server.names(), ["one"]);
  await server.pass(15);
  assert.deepEqual(await server.names(), []);
});

apiTest(
  "objects that a user created again are not deleted, and deleted ones are created again",
  async (api) => {
    const server = new Server(api);
    server.files.set("a.yaml", configMap("mine") + configMap("kept"));
    await server.pass(3);
    await server.client.delete(configMaps, { namespace: "default", name: "kept" });
    await server.pass(33);
    assert.deepEqual(await server.names(), ["kept", "mine"]);
    server.files.set("a.yaml", configMap("kept"));
    await server.pass(3);
    await server.client.delete(configMaps, { namespace: "default", name: "mine" });
    await server.client.create(configMaps, { metadata: { namespace: "default", name: "mine" } });
    await server.pass(60);
    assert.deepEqual(await server.names(), ["kept", "mine"]);
  },
);

apiTest("an object is kept while the file of another server contains it", async (api) => {
  const [first, second] = [new Server(api, "s1"), new Server(api, "s2")];
  for (const { files } of [first, second]) files.set("a.yaml", configMap("both"));
  for (const server of [first, second]) await server.pass(3);
  first.files.set("a.yaml", "# nothing\n");
  await first.pass(60);
  assert.deepEqual(await first.names(), ["both"]);
  const held = first.logged.filter((one) => one.includes("of another server names it"));
  assert.equal(held.length, 1);
  assert.match(held[0], /"name":"both","file":"a.yaml","server":"s2"/);
  assert.deepEqual(await first.kept(), ["ConfigMap default/both: a.yaml of server s2 names it"]);
  second.files.set("a.yaml", "# nothing\n");
  await second.pass(60);
  await first.pass(60);
  assert.deepEqual(await first.names(), []);
});

apiTest("no object is kept for a server that was removed from the cluster", async (api) => {
  const [first, second] = [new Server(api, "s1"), new Server(api, "s2")];
  for (const { files } of [first, second]) files.set("a.yaml", configMap("both"));
  for (const server of [first, second]) await server.pass(3);
  await forgetRecords(first.client, "s2");
  first.files.set("a.yaml", "# nothing\n");
  await first.pass(30);
  assert.deepEqual(await first.names(), []);
});

const WEB = { namespace: "default", name: "web" };

function web(spec: object = {}, container: object = {}): KubeObject {
  const labels = { app: "web" };
  const containers = [{ name: "main", image: "a", ...container }];
  const template = { metadata: { labels }, spec: { containers } };
  return objectOf("apps/v1 Deployment", "web", {
    spec: { replicas: 1, selector: { matchLabels: labels }, template, ...spec },
  });
}

apiTest("a retry applies only rejected objects; a start applies all but Jobs", async (api) => {
  const server = new Server(api);
  const { client } = server;
  const late = withMetadata(claim("late"), { namespace: "later" });
  const objects = [job("web"), web(), late, objectOf("helm.cattle.io/v1 HelmChartConfig", "a")];
  const state = async () => ({
    jobs: (await client.list(jobs)).items.length,
    replicas: (await client.get(deployments, WEB)).spec.replicas,
  });
  await server.write(objects);
  await client.delete(jobs, WEB, { propagationPolicy: "Background" });
  await client.update(deployments, withMetadata(web({ replicas: 3 }), WEB));
  await client.create(namespaces, { metadata: { name: "later" } });
  await server.pass(120);
  assert.deepEqual(await state(), { jobs: 0, replicas: 3 });
  assert.match(await server.problem(), /^line \d+: HelmChartConfig a: .*$/);
  await new Server(api).write(objects);
  assert.deepEqual(await state(), { jobs: 0, replicas: 1 });
});

apiTest("a Job that an earlier version has recorded does not run again", async (api) => {
  const server = new Server(api);
  const record = oldRecord("manifest-a.yaml", "a.yaml", formatObjects([job("web")]), []);
  record.data.objects = JSON.stringify([{ apiVersion: "batch/v1", kind: "Job", ...WEB, uid: "1" }]);
  await server.client.create(configMaps, record);
  await server.write([job("web")]);
  await server.write([web(), job("web")]);
  assert.deepEqual((await server.client.list(jobs)).items, []);
});

apiTest("a changed Job is replaced, unless it is invalid or belongs to a user", async (api) => {
  const server = new Server(api);
  const withImage = (image: string) => job("web", {}, { containers: [{ name: "main", image }] });
  const imageAfter = async (image: string) => {
    await server.write([withImage(image)]);
    return (await server.client.get(jobs, WEB)).spec.template.spec.containers[0].image;
  };
  assert.equal(await imageAfter("a"), "a");
  assert.equal(await imageAfter("b"), "b");
  assert.equal(await imageAfter(""), "b");
  await server.client.delete(jobs, WEB, { propagationPolicy: "Background" });
  await server.client.create(jobs, withMetadata(withImage("mine"), WEB));
  assert.equal(await imageAfter("c"), "mine");
});

apiTest("a Deployment's strategy changes from the default and back", async (api) => {
  const server = new Server(api);
  for (const strategy of [undefined, { type: "Recreate" }, undefined]) {
    await server.write([web({ strategy })]);
    const { spec } = await server.client.get(deployments, WEB);
    assert.equal(spec.strategy.type, strategy?.type ?? "RollingUpdate");
  }
  assert.deepEqual(server.logged, []);
});

apiTest("stray fields and repeated variables get a warning, unless they matter", async (api) => {
  const server = new Server(api);
  const env = [{ name: "TZ", value: "a" }, { name: "TZ", value: "b" }];
  await server.write([web({ serviceName: "a" }, { env, securityContext: { fsGroup: 1 } })]);
  assert.equal(await server.problem(), "");
  const { spec } = await server.client.get(deployments, WEB);
  assert.deepEqual(spec.template.spec.containers[0].env, [env[1]]);
  assert.match(server.logged.join(), /env repeats TZ.*unknown field .spec.serviceName.*fsGroup/);
  const rejected = [
    web({}, { runAsNonRoot: true }),
    web({}, { env: [env[0], { name: "TZ", value: "$(TZ)b" }] }),
    objectOf("networking.k8s.io/v1 NetworkPolicy", "a", { spec: { ingress: [{ form: [] }] } }),
  ];
  for (const object of rejected) {
    await server.write([object]);
    assert.match(await server.problem(), /not declared in schema|duplicate entries/);
  }
});

apiTest("a custom resource gets an ignored field when its definition has it", async (api) => {
  const server = new Server(api);
  const { client } = server;
  const database = objectOf("example.com/v1 Database", "web", { spec: { a: "1", b: "1" } });
  const { metadata } = await client.create(
    customResourceDefinitions,
    definitionOf("Database", ["a"]),
  );
  await server.write([database], 60);
  const resource = (await findServedKind(client, database))!;
  const recorded = async () => (await client.list(configMaps, RECORDS)).items[0].data.objects;
  assert.match(await recorded(), /ignored the unknown field .spec.b/);
  assert.equal(server.logged.length, 1, "it is applied only once while the definition stays");
  await client.patch(customResourceDefinitions, { name: metadata.name! }, {
    type: "application/merge-patch+json",
    body: definitionOf("Database", ["a", "b"]),
  });
  await server.pass(33);
  assert.deepEqual({ ...(await client.get(resource, WEB)).spec }, database.spec);
  assert.doesNotMatch(await recorded(), /ignored/);
});

apiTest("a namespace that YAML reads as a number affects only its object", async (api) => {
  const server = new Server(api);
  await server.write([withMetadata(web(), { namespace: 2024 }), objectOf("v1 ConfigMap", "a")]);
  assert.match(await server.problem(), /metadata.namespace must be a string/);
  assert.deepEqual(await server.names(), ["a"]);
});

const SHOP = objectOf("v1 Namespace", "shop");
const DATABASE = chart("db", { targetNamespace: "default" });
const OF_DATABASE = withMetadata(claim("data"), {
  namespace: "default",
  annotations: { "meta.helm.sh/release-name": "db", "meta.helm.sh/release-namespace": "default" },
});
const VOLUMES = [{ name: "v", persistentVolumeClaim: { claimName: "data" } }];
const NEEDED: Record<string, [removed: KubeObject, neededBy: KubeObject]> = {
  "a namespace stays for a chart": [SHOP, chart("shop")],
  "a claim stays for a workload": [claim("data"), job("a", {}, { volumes: VOLUMES })],
  "a claim stays for the release that has adopted it": [claim("data"), DATABASE],
  "a chart with a claim stays if it was renamed": [
    DATABASE,
    withMetadata(DATABASE, { name: "pg" }),
  ],
  "a chart stays if its move is rejected": [
    DATABASE,
    withMetadata(DATABASE, { namespace: "typo" }),
  ],
};
for (const [name, [removed, neededBy]] of Object.entries(NEEDED)) {
  apiTest(`${name}, and is deleted afterwards`, async (api) => {
    const server = new Server(api);
    const isDeleted = () => server.isDeleted(removed.metadata.name!);
    await server.client.create(persistentVolumeClaims, OF_DATABASE);
    await server.write([removed], 30);
    server.files.set("b.yaml", formatObjects([neededBy]));
    await server.write([], 180);
    assert(!isDeleted());
    assert.equal(server.logged.filter((one) => one.includes(`By":"${neededBy.kind}`)).length, 1);
    server.files.set("b.yaml", formatObjects([]));
    await server.pass(180);
    assert(isDeleted());
  });
}

const { annotations: IN_RELEASE } = OF_DATABASE.metadata;
const WRITER = withMetadata(
  objectOf("v1 Pod", "writer", job("a", {}, { volumes: VOLUMES }).spec.template),
  { namespace: "default" },
);

async function endPod(client: Server["client"], namespace: string): Promise<void> {
  await client.patch(pods, { namespace, name: "writer", subresource: "status" }, {
    type: "application/merge-patch+json",
    body: { status: { phase: "Succeeded" } },
  });
}

/** Installs a second chart, whose `Chart.yaml` has this name. */
async function addRelease({ client, files }: Server, chartName: string) {
  files.set("b.yaml", formatObjects([chart("next", { targetNamespace: "default" })]));
  for (const [name, ofChart] of [["db", "postgres"], ["next", chartName]]) {
    const bytes = gzipSync(JSON.stringify({ chart: { metadata: { name: ofChart } } }));
    await client.create(secrets, {
      metadata: { name, namespace: "default", labels: { owner: "helm", name, version: "1" } },
      data: { release: btoa(bytes.toString("base64")) },
    });
  }
}

const REMOVED_CHARTS: Record<string, (server: Server) => Promise<unknown>> = {
  "stays for a claim in its namespace": async ({ client }) => {
    await client.create(namespaces, withMetadata(SHOP, { annotations: IN_RELEASE }));
    await client.create(persistentVolumeClaims, withMetadata(claim("c"), { namespace: "shop" }));
  },
  "stays for another pod with its claim": ({ client }) => client.create(pods, WRITER),
  "is deleted if that pod has ended": async ({ client }) => {
    await client.create(pods, WRITER);
    await endPod(client, "default");
  },
  "stays for a CronJob with its claim": ({ client }) => {
    const jobTemplate = { spec: job("a", {}, { volumes: VOLUMES }).spec };
    const metadata = { name: "nightly", namespace: "default" };
    return client.create(cronJobs, { metadata, spec: { schedule: "@daily", jobTemplate } });
  },
  "stays for another version with a new name": (server) => addRelease(server, "postgres"),
  "is deleted next to another chart": (server) => addRelease(server, "redis"),
  "is deleted with its own pod and empty namespace": async ({ client }) => {
    await client.create(namespaces, withMetadata(SHOP, { annotations: IN_RELEASE }));
    const own = withMetadata(job("a"), { namespace: "default", annotations: IN_RELEASE });
    const { uid } = (await client.create(jobs, own)).metadata;
    const ownerReferences = [{ apiVersion: "batch/v1", kind: "Job", name: "a", uid }];
    await client.create(pods, withMetadata(WRITER, { ownerReferences }));
  },
};
for (const [name, prepare] of Object.entries(REMOVED_CHARTS)) {
  apiTest(`a removed chart ${name}`, async (api) => {
    const server = new Server(api);
    await server.client.create(persistentVolumeClaims, OF_DATABASE);
    await server.write([DATABASE], 30);
    await prepare(server);
    await server.write([], 180);
    const log = server.logged.join("\n");
    const stays = name.startsWith("stays");
    assert.deepEqual([/neededBy/.test(log), /^deleted .*"db"/m.test(log)], [stays, !stays], log);
  });
}

const SIBLING = withMetadata(DATABASE, { name: "wiki" });

apiTest("a removed chart is deleted next to an equal one that has run beside it", async (api) => {
  const server = new Server(api);
  await server.client.create(persistentVolumeClaims, OF_DATABASE);
  await server.write([DATABASE], 30);
  await server.write([DATABASE, SIBLING], 18);
  const restarted = new Server(api);
  await restarted.write([SIBLING], 126);
  assert(restarted.isDeleted("db"));
});

apiTest("a chart that is renamed in two files stays if a server gets them later", async (api) => {
  const servers = [new Server(api, "a"), new Server(api, "b")];
  await servers[0].client.create(persistentVolumeClaims, OF_DATABASE);
  for (const server of servers) await server.write([DATABASE], 30);
  for (const server of servers) {
    server.files.set("b.yaml", formatObjects([SIBLING]));
    await server.pass(3);
    await server.write([], 150);
    assert(!server.isDeleted("db"));
  }
});

apiTest("a renamed chart stays if a server gets a newer chart first", async (api) => {
  const [early, late] = [new Server(api, "a"), new Server(api, "b")];
  await early.client.create(persistentVolumeClaims, OF_DATABASE);
  for (const server of [early, late]) await server.write([DATABASE], 30);
  await early.write([SIBLING], 30);
  late.files.set("b.yaml", formatObjects([chart("other")]));
  await late.pass(30);
  await late.write([SIBLING], 150);
  assert(!late.isDeleted("db"));
});

apiTest("a renamed chart stays, also if its file had errors at that time", async (api) => {
  const server = new Server(api);
  await server.client.create(persistentVolumeClaims, OF_DATABASE);
  await server.write([DATABASE], 30);
  await server.write([SIBLING, objectOf("v1 Typo", "a")], 60);
  assert.deepEqual(await server.kept(), ["HelmChart kube-system/db: its file a.yaml has errors"]);
  await server.write([SIBLING], 180);
  await new Server(api).write([SIBLING]);
  assert.deepEqual(await server.kept(), [
    "HelmChart kube-system/db: HelmChart kube-system/wiki might be its new name, and does not get " +
    "its claims",
  ]);
  await server.write([DATABASE, SIBLING]);
  assert.deepEqual(await server.kept(), []);
});

apiTest("a renamed chart stays if the file with its new name is deleted", async (api) => {
  const server = new Server(api);
  await server.client.create(persistentVolumeClaims, OF_DATABASE);
  await server.write([DATABASE], 30);
  server.files.set("b.yaml", formatObjects([SIBLING]));
  await server.write([], 180);
  server.files.delete("b.yaml");
  await server.pass(30);
  assert(!server.isDeleted("db"));
});

apiTest("only a chart whose release has moved is deleted before two minutes", async (api) => {
  const server = new Server(api);
  const inDefault = (one: KubeObject) => withMetadata(one, { namespace: "default" });
  const namesake = inDefault(chart("db"));
  await server.write([DATABASE, namesake, chart("moved")], 30);
  await server.write([namesake, inDefault(chart("moved"))], 100);
  assert.deepEqual([server.isDeleted("db"), server.isDeleted("moved")], [false, true]);
});

apiTest("objects that are removed together are not reported as kept", async (api) => {
  const server = new Server(api);
  await server.write([SHOP, chart("shop")], 30);
  await server.write([], 180);
  assert.match(server.logged.join("\n"), /^deleted .*"Namespace"/m);
  assert.doesNotMatch(server.logged.join("\n"), /neededBy/);
});

apiTest("a volume stays for its claim, and is deleted after it", async (api) => {
  const server = new Server(api);
  const { accessModes, resources } = claim("data").spec;
  const spec = { accessModes, capacity: resources.requests, hostPath: { path: "/data" } };
  const bound = { ...claim("data"), spec: { accessModes, resources, volumeName: "disk" } };
  await server.write([objectOf("v1 PersistentVolume", "disk", { spec }), bound]);
  await server.write([bound], 180);
  assert.deepEqual(await server.kept(), [
    "PersistentVolume disk: PersistentVolumeClaim default/data needs it",
  ]);
  await server.write([], 150);
  assert(server.isDeleted("disk"));
});

apiTest("a definition stays for objects of its kind, and not of its group", async (api) => {
  const server = new Server(api);
  const objects = [
    objectOf("example.com/v1 Widget", "a"),
    withMetadata(objectOf("example.com/v1 Gadget", "a"), { namespace: "typo" }),
  ];
  server.files.set("b.yaml", formatObjects(objects));
  await server.write(["Gadget", "Widget", "Unused"].map((kind) => definitionOf(kind, [])), 30);
  await server.write([], 180);
  assert(server.isDeleted("unuseds.example.com"));
  assert.deepEqual(await server.kept(), [
    "CustomResourceDefinition gadgets.example.com: Gadget typo/a needs it",
    "CustomResourceDefinition widgets.example.com: Widget default/a needs it",
  ]);
});

apiTest("status lists what files and charts have left, while it exists", async (api) => {
  const server = new Server(api);
  const { client, files } = server;
  files.set("b.yaml", configMap("one") + configMap("two") + configMap("moved"));
  const rest = [withMetadata(claim("c"), { namespace: "shop" }), chart("db")];
  await server.write([SHOP, ...rest]);
  for (const namespace of ["default", "shop"]) {
    const labels = { owner: "helm", name: "db", status: "deployed", [CONTENTS]: "1" };
    await client.create(secrets, { metadata: { name: "v1", namespace, labels } });
  }
  files.delete("b.yaml");
  await server.write([rest[0], DATABASE, objectOf("v1 ConfigMap", "moved")]);
  await client.delete(configMaps, { namespace: "default", name: "two" });
  assert.deepEqual(await server.kept(), [
    "ConfigMap default/one: its file b.yaml was deleted",
    "Helm release shop/db: no HelmChart names it; see helm uninstall",
    "Namespace shop: a.yaml has objects in it",
  ]);
});

apiTest("a file is applied although a quota rejects its record", async (api) => {
  const server = new Server(api);
  const quotaOf = (configmaps: string) => ({
    ...withMetadata(objectOf("v1 ResourceQuota", "few"), { namespace: "kube-system" }),
    spec: { hard: { configmaps } },
  });
  const full = await server.client.create(resourceQuotas, quotaOf("0"));
  const status = { hard: { configmaps: "0" }, used: { configmaps: "0" } };
  const target = { namespace: "kube-system", name: "few" };
  await server.client.patch(resourceQuotas, { ...target, subresource: "status" }, {
    type: "application/merge-patch+json",
    body: { status },
  });
  // Without a controller, the quota's status still rejects the record afterwards.
  await assert.rejects(server.write([quotaOf("9")]), /exceeded quota/);
  const { metadata, spec } = await server.client.get(resourceQuotas, target);
  assert.deepEqual([metadata.uid, spec.hard], [full.metadata.uid, { configmaps: "9" }]);
});

apiTest("a key that is removed from a Secret's stringData is deleted", async (api) => {
  const server = new Server(api);
  const secretOf = (stringData: object) => ({ ...objectOf("v1 Secret", "login"), stringData });
  await server.write([secretOf({ kept: "é", removed: "b" })]);
  await server.write([secretOf({ kept: "é" })]);
  const { data } = await server.client.get(secrets, { namespace: "default", name: "login" });
  assert.deepEqual(data, { kept: "w6k=" });
});

apiTest("a namespace stays for a pod until it has ended", async (api) => {
  const server = new Server(api);
  const isDeleted = () => /^deleted .*"shop"/m.test(server.logged.join("\n"));
  await server.write([SHOP], 30);
  await server.client.create(serviceAccounts, { metadata: { namespace: "shop", name: "default" } });
  await server.client.create(pods, withMetadata(WRITER, { namespace: "shop" }));
  await server.write([], 180);
  assert(!isDeleted());
  await endPod(server.client, "shop");
  await server.pass(30);
  assert(isDeleted());
});

apiTest("a namespace and a definition stay for objects that are in no file", async (api) => {
  const server = new Server(api);
  await server.write([SHOP, HELM_CHART_DEFINITION, chart("a")], 30);
  await server.client.create(
    persistentVolumeClaims,
    withMetadata(claim("c"), { namespace: "shop" }),
  );
  await server.client.create(helmCharts, chart("mine"));
  await server.write([], 180);
  assert.match(server.logged.join(), /"neededBy":"PersistentVolumeClaim shop\/c"/);
  assert.doesNotMatch(
    server.logged.join("\n"),
    /^deleted .*"(Namespace|CustomResourceDefinition)"/m,
  );
});

apiTest("an object of a deleted file can be deleted through its next file", async (api) => {
  const server = new Server(api);
  server.files.set("a.yaml", configMap("one") + configMap("two"));
  await server.pass(3);
  server.files.set("a.yaml", "# moved\n");
  await server.pass(3);
  server.files.delete("a.yaml");
  await server.pass(60);
  assert.deepEqual(await server.names(), ["one", "two"]);
  server.files.set("b.yaml", configMap("one"));
  await server.pass(3);
  server.files.set("b.yaml", "# removed\n");
  await server.pass(60);
  assert.deepEqual(await server.names(), ["two"]);
});

apiTest("the object of a deleted file can be deleted after a rejected move", async (api) => {
  const server = new Server(api);
  server.files.set("b.yaml", configMap("one"));
  await server.pass(3);
  server.files.delete("b.yaml");
  await server.write([objectOf("v1 ConfigMap", "one", { data: { "in valid": "1" } })], 12);
  await server.write([objectOf("v1 ConfigMap", "one", { data: { v: "1" } })]);
  await server.write([], 30);
  assert.deepEqual(await server.names(), []);
});

apiTest("an object whose deletion is denied delays no other", async (api) => {
  const server = new Server(api);
  await server.write([objectOf("v1 Namespace", "kube-public"), SHOP]);
  await server.write([], 180);
  assert.match(server.logged.join("\n"), /^failed to delete .*kube-public.*\ndeleted .*"shop"}$/m);
});

Deno.test("the readable part of a directory is read, and the rest is reported", async () => {
  const directory = await Deno.makeTempDir();
  await Deno.mkdir(`${directory}/apps`);
  await Deno.writeTextFile(`${directory}/apps/web.yaml`, "a: 1\n");
  await Deno.writeFile(`${directory}/latin.yaml`, new Uint8Array([0xe9]));
  await Deno.symlink("nowhere", `${directory}/link.yaml`);
  const { files, problems } = await readManifests(directory);
  assert.deepEqual([...files.keys()], ["apps/web.yaml"]);
  assert.deepEqual([...problems.keys()].sort(), ["latin.yaml", "link.yaml"]);
  await Deno.remove(directory, { recursive: true });
  const gone = await readManifests(directory);
  assert.deepEqual([...gone.problems], [["", "no such file or directory"]]);
});

Deno.test("a pipe does not block the directory, and links to directories are followed", async () => {
  const directory = await Deno.makeTempDir();
  const elsewhere = await Deno.makeTempDir();
  await Deno.writeTextFile(`${elsewhere}/web.yaml`, "a: 1\n");
  await Deno.symlink(elsewhere, `${directory}/current`);
  await Deno.symlink(".", `${directory}/loop`);
  await Deno.symlink(elsewhere, `${directory}/.hidden`);
  const names = ["pipe.yaml", "caf\\351.yaml"].map((name) => `"$(printf '${name}')"`);
  const args = ["-c", `mkfifo ${names[0]}; echo a: 1 > ${names[1]}`];
  assert((await new Deno.Command("sh", { args, cwd: directory }).output()).success);
  const { files, problems } = await readManifests(directory);
  assert.deepEqual([...files.keys()], ["current/web.yaml"]);
  assert.deepEqual(Object.fromEntries(problems), {
    "caf\ufffd.yaml": "the file's name is not valid UTF-8; rename the file",
    "pipe.yaml": "this is a pipe, socket or device, not a file",
  });
  await Deno.remove(directory, { recursive: true });
  await Deno.remove(elsewhere, { recursive: true });
});
