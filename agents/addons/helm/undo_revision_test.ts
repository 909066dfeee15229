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
import type { Client } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { createInProcessClient } from "../../client/in_process.ts";
import { ownershipOf } from "./helm_chart.ts";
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

  undo(from: Objects, to: Objects): Promise<readonly string[]> {
    const texts = { from: formatObjects(from), to: formatObjects(to) };
    const step = { kind: "undo", deletes: true, patches: true, isOptional: false } as const;
    const warn = (message: string) => this.warnings.push(message);
    return undoRevision({ ...step, ...texts }, CHART, { client: this.#client, warn });
  }
}

const SHOP = objectOf("v1 Namespace", "shop");
const LOGIN = objectOf("v1 Secret", "login");
const WIDGET = objectOf("example.com/v1 Widget", "a");
const WRITER = job("a", {}, {
  volumes: [{ name: "v", persistentVolumeClaim: { claimName: "data" } }],
  imagePullSecrets: [{ name: "login" }],
});

/** An object of the failed revision, and one that needs it: of the last revision, or of a user. */
const NEEDED: Record<string, [part: KubeObject, remaining: Objects, ofUser: Objects]> = {
  "a claim that the release still mounts": [claim("data"), [WRITER], []],
  "a Secret that the release still uses": [LOGIN, [WRITER], []],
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
  apiTest(`${name} stays`, async (api) => {
    const cluster = new Cluster(api);
    for (const one of [part, ...remaining]) await cluster.create(one, ownershipOf(CHART));
    for (const one of ofUser) await cluster.create(one);
    assert.deepEqual(await cluster.undo([part, ...remaining], remaining), []);
    assert(await cluster.find(part));
    assert.match(cluster.warnings.join(), /of an earlier revision stays for/);
  });
}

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
