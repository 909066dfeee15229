/** Tests of watches that receive the same events, and share their encoding. */
import assert from "node:assert/strict";
import { withApi } from "../../../../tests/fakes/api_server.ts";

const MAPS = "/api/v1/namespaces/default/configmaps";
const PROTOBUF = "application/vnd.kubernetes.protobuf";
const PARTIAL = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";

Deno.test("watches: equal ones share their bytes; other formats, forms and events have their own", () =>
  withApi(async (api) => {
    const from = (await api.ask("GET", MAPS)).json.metadata.resourceVersion;
    const create = (name: string) =>
      api.ask("POST", MAPS, { metadata: { name }, data: { a: "b" } });
    await create("one");
    await create("two");
    const firstPiece = async (accept: string, query = "") => {
      const path = `${MAPS}?watch=true&resourceVersion=${from}${query}`;
      const { body } = (await api.ask("GET", path, undefined, { headers: { accept } })).response;
      assert.ok(body.kind === "stream");
      const { value } = await body.stream[Symbol.asyncIterator]().next();
      body.stream.close();
      return value as Uint8Array;
    };
    const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
    const json = await firstPiece("application/json");
    assert.match(text(json), /"one".*\n.*"two"/);
    assert.equal(await firstPiece("application/json"), json);
    assert.match(text(await firstPiece(PARTIAL)), /PartialObjectMetadata/);
    assert.deepEqual(await firstPiece("application/json"), json);
    const protobuf = await firstPiece(PROTOBUF);
    assert.match(text(protobuf), /ADDED.*k8s\0.*one.*two/s);
    assert.equal(await firstPiece(PROTOBUF), protobuf);
    for (const [name, other] of [["one", "two"], ["two", "one"]]) {
      const piece = text(await firstPiece(PROTOBUF, `&fieldSelector=metadata.name%3D${name}`));
      assert.ok(piece.includes(name) && !piece.includes(other), piece);
    }
  }));
