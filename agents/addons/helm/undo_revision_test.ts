/** Tests of undoing a failed revision, with a real API server. */
import assert from "node:assert/strict";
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
import { internalError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { createInProcessClient } from "../../client/in_process.ts";
import { type KeptObjects, observeKeptObjects } from "../../operations/status/kept_objects.ts";
import { ownershipOf } from "./helm_chart.ts";
import { encode } from "./revisions.ts";
import { undoRevision } from "./undo_revision.ts";

type Objects = readonly KubeObject[];

const CHART = chart("db", { targetNamespace: "default" });

class Cluster {
  readonly warnings: string[] = [];
  readonly #client: Client;

  constructor(api: RealApi) {
    this.#client = createInProcessClient({ port: api.server.port, user: ADMIN });
  }

  async create(object: KubeObject, metadata: object = {}): Promise<void> {
    const resource = (await findServedKind(this.#client, object))!;
    const namespace = resource.namespaced ? object.metadata.namespace ?? "default" : undefined;
    const placed = withMetadata(object, { ...metadata, namespace });
    await this.#client.create(resource, structuredClone(placed));
  }

  /** @returns undefined if it is deleted */
  async find(object: KubeObject): Promise<KubeObject | undefined> {
    const resource = await findServedKind(this.#client, object);
    const { items } = await this.#client.list(resource!);
    return items.find(({ metadata }) =>
      metadata.name === object.metadata.name && metadata.deletionTimestamp === undefined
    );
  }

  kept(): Promise<readonly KeptObjects[]> {
    return observeKeptObjects(this.#client);
  }

  /** Stores a deployed revision with these objects. */
  deploy(version: number, objects: Objects): Promise<void> {
    const data = { release: encode({ info: {}, manifest: formatObjects(objects) }) };
    const labels = { owner: "helm", name: "db", status: "deployed" };
    return this.create(objectOf("v1 Secret", `sh.helm.release.v1.db.v${version}`, { data }), {
      labels,
    });
  }

  rejectPatches(): void {
    this.#client.patch = () => Promise.reject(internalError("a webhook is down"));
  }

  undo(from: Objects, to: Objects): Promise<readonly string[]> {
    const texts = { from: formatObjects(from), to: formatObjects(to) };
    const step = { kind: "undo", deletes: true, patches: true, isOptional: false } as const;
    const warn = (message: string) => this.warnings.push(message);
    return undoRevision({ ...step, ...texts }, CHART, { client: this.#client, warn });
  }
}

const SHOP = objectOf("v1 Namespace", "shop");
const LOGIN = objectOf("v1 Secret", "login");
const DATA = claim("data");
const VOLUME = objectOf("v1 PersistentVolume", "disk", {
  spec: { accessModes: ["ReadWriteOnce"], capacity: { storage: "1Gi" }, hostPath: { path: "/d" } },
});
const WIDGET = objectOf("example.com/v1 Widget", "a");
const WRITER = job("a", {}, {
  volumes: [{ name: "v", persistentVolumeClaim: { claimName: "data" } }],
  imagePullSecrets: [{ name: "login" }],
});

/** An object of the failed revision, and one that needs it: of the last revision, or of a user. */
const NEEDED: Record<string, [part: KubeObject, remaining: Objects, ofUser: Objects]> = {
  "a claim that the release still mounts": [DATA, [WRITER], []],
  "a Secret that the release still uses": [LOGIN, [WRITER], []],
  "a volume of the release's claim": [VOLUME, [{
    ...DATA,
    spec: { ...DATA.spec, volumeName: "disk" },
  }], []],
  "a namespace with objects of the release": [
    SHOP,
    [withMetadata(LOGIN, { namespace: "shop" })],
    [],
  ],
  "a namespace with a user's claim": [SHOP, [], [withMetadata(claim("c"), { namespace: "shop" })]],
  "a definition with objects of the release": [definitionOf("Widget", []), [WIDGET], []],
  "a definition with a user's object": [definitionOf("Widget", []), [], [WIDGET]],
};
for (const [name, [part, remaining, ofUser]] of Object.entries(NEEDED)) {
  apiTest(`${name} stays, and is listed until the release has it again`, async (api) => {
    const cluster = new Cluster(api);
    for (const one of [part, ...remaining]) await cluster.create(one, ownershipOf(CHART));
    for (const one of ofUser) await cluster.create(one);
    await cluster.deploy(1, remaining);
    assert.deepEqual(await cluster.undo([part, ...remaining], remaining), []);
    assert(await cluster.find(part));
    assert.match(cluster.warnings.join(), /of an earlier revision stays for/);
    const [{ objects, reason }, ...others] = await cluster.kept();
    assert.match(objects.join(), new RegExp(`^${part.kind} (default/)?${part.metadata.name}$`));
    assert.match(reason, /^left by an earlier revision of Helm release default\/db, for \w+ /);
    assert.deepEqual(others, []);
    await cluster.deploy(2, [part, ...remaining]);
    assert.deepEqual(await cluster.kept(), []);
  });
}

apiTest("a rejected label of a kept object does not fail the release", async (api) => {
  const cluster = new Cluster(api);
  for (const one of [DATA, WRITER]) await cluster.create(one, ownershipOf(CHART));
  cluster.rejectPatches();
  assert.deepEqual(await cluster.undo([DATA, WRITER], [WRITER]), []);
  assert.match(cluster.warnings.join(), /status can't list PersistentVolumeClaim default\/data/);
});

apiTest("objects that only the failed revision used are deleted", async (api) => {
  const cluster = new Cluster(api);
  const parts = [SHOP, LOGIN, claim("data"), WRITER];
  for (const one of parts) await cluster.create(one, ownershipOf(CHART));
  assert.deepEqual(await cluster.undo(parts, [job("login")]), []);
  for (const one of parts) assert.equal(await cluster.find(one), undefined);
});

apiTest("a rejected change of an immutable field needs no undo", async (api) => {
  const cluster = new Cluster(api);
  const data = claim("data");
  const inClass = (storageClassName: string) => ({
    ...data,
    spec: { ...data.spec, storageClassName },
  });
  await cluster.create(inClass("default"), ownershipOf(CHART));
  assert.deepEqual(await cluster.undo([inClass("fast")], [data]), []);
  assert.match((await cluster.undo([inClass("default")], [data])).join(), /immutable/);
});
