/** Tests of lists of large objects, on a server without components that hold them. */
import assert from "node:assert/strict";
import { type RealApi, withApi } from "../../../tests/fakes/api_server.ts";
import { StoredObject } from "./stored_object.ts";

const SECRETS = "/api/v1/namespaces/default/secrets";
const META = "v=v1;g=meta.k8s.io";
const COUNT = 24;
const data = { small: "AA==", large: new Uint8Array(200_000).fill(7).toBase64() };

/** @returns how often a request has read a whole object */
async function countReads(request: () => Promise<void>): Promise<number> {
  const original = Object.getOwnPropertyDescriptor(StoredObject.prototype, "object")!;
  let count = 0;
  Object.defineProperty(StoredObject.prototype, "object", {
    get() {
      if (this.key.includes("/secrets/")) count++;
      return original.get!.call(this);
    },
  });
  await request().finally(() => Object.defineProperty(StoredObject.prototype, "object", original));
  return count;
}

function list(api: RealApi, query: string, accept = "application/json") {
  return api.ask("GET", SECRETS + query, undefined, { headers: { accept } });
}

Deno.test("selectors, tables and metadata of large Secrets don't decode them again", () =>
  withApi(async (writer) => {
    for (let i = 0; i < COUNT; i++) {
      const metadata = { name: `s${i}`, labels: { n: `${i}` } };
      assert.equal((await writer.ask("POST", SECRETS, { metadata, data })).status, 201);
    }
    await withApi(async (api) => {
      await list(api, "?labelSelector=n=none");
      const reads = await countReads(async () => {
        assert.deepEqual((await list(api, "?labelSelector=n=none")).json.items, []);
        assert.deepEqual((await list(api, "?fieldSelector=type=other")).json.items, []);
        const { rows } = (await list(api, "", `application/json;as=Table;${META}`)).json;
        assert.deepEqual([rows.length, rows[0].cells.slice(0, 3)], [COUNT, ["s0", "Opaque", 2]]);
        const partial = `as=PartialObjectMetadataList;${META}`;
        const { items } = (await list(api, "", `application/json;${partial}`)).json;
        assert.deepEqual([items.length, items[0].metadata.labels], [COUNT, { n: "0" }]);
        const protobuf = await list(api, "", `application/vnd.kubernetes.protobuf;${partial}`);
        assert.equal(protobuf.status, 200);
      });
      assert.equal(reads, 0);
      assert.deepEqual((await list(api, "?labelSelector=n=0")).json.items[0].data, data);
      const table = await list(api, "?includeObject=Object", `application/json;as=Table;${META}`);
      for (const { object } of table.json.rows) assert.deepEqual(object.data, data);
    }, { store: writer.store });
  }));
