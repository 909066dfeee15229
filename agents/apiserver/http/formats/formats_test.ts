/**
 * Tests of the same objects in every format, in requests and responses: single objects, lists,
 * watches and errors.
 */
import assert from "node:assert/strict";
import { podNamed, withApi } from "../../../../tests/fakes/api_server.ts";
import type { TestResponse } from "../../../../tests/fakes/api_server.ts";
import { decodeEnvelope, decodeMessage, decodeObject } from "../../../api/schema/protobuf.ts";
import { encodeObject } from "../../../api/schema/protobuf_encode.ts";
import { parseYaml } from "../../../api/text/yaml.ts";
import { MEDIA_TYPES, negotiate, OFFERS } from "./negotiate.ts";

const PODS = "/api/v1/namespaces/default/pods";
const SECRETS = "/api/v1/namespaces/default/secrets";
const META = "io.k8s.apimachinery.pkg.apis.meta.v1.";

const accept = (type: string) => ({ headers: { accept: type } });

function bytesOf(response: TestResponse): Uint8Array {
  const { body } = response.response;
  assert.ok(body.kind !== "stream", "a body, not a stream");
  if (body.kind === "bytes") return body.bytes;
  return Uint8Array.from([...body.chunks].flatMap((chunk) => [...chunk]));
}

// deno-lint-ignore no-explicit-any
function protobufOf(bytes: Uint8Array): any {
  const decoded = decodeObject(bytes);
  assert.ok(decoded.kind === "ok", JSON.stringify(decoded));
  return decoded.value;
}

Deno.test("formats: an object is the same in JSON, YAML and protobuf", () =>
  withApi(async (api) => {
    assert.equal((await api.ask("POST", PODS, podNamed("a", { app: "web" }))).status, 201);
    const { json } = await api.ask("GET", `${PODS}/a`);
    const yaml = await api.ask("GET", `${PODS}/a`, undefined, accept(MEDIA_TYPES.yaml));
    assert.deepEqual(parseYaml(yaml.text).value, json);
    const response = await api.ask("GET", `${PODS}/a`, undefined, accept(MEDIA_TYPES.protobuf));
    assert.equal(response.response.contentType, MEDIA_TYPES.protobuf);
    assert.deepEqual(protobufOf(bytesOf(response)), json);
  }));

Deno.test("formats: a list has all items and its resourceVersion", () =>
  withApi(async (api) => {
    for (const name of ["a", "b", "c"]) await api.ask("POST", PODS, podNamed(name));
    const { json } = await api.ask("GET", PODS);
    const response = await api.ask("GET", PODS, undefined, accept(MEDIA_TYPES.protobuf));
    const envelope = decodeEnvelope(bytesOf(response));
    assert.ok(envelope.kind === "ok");
    assert.equal(envelope.value.kind, "PodList");
    const list = decodeMessage("io.k8s.api.core.v1.PodList", envelope.value.raw);
    assert.ok(list.kind === "ok");
    assert.deepEqual(list.value.metadata, json.metadata);
    const bare = json.items.map(({ kind: _kind, apiVersion: _version, ...item }: {
      kind: string;
      apiVersion: string;
    }) => item);
    assert.deepEqual(list.value.items, bare);
  }));

Deno.test("formats: PartialObjectMetadata in protobuf, as Go's metadata client requests it", () =>
  withApi(async (api) => {
    await api.ask("POST", PODS, podNamed("a"));
    const clause = `${MEDIA_TYPES.protobuf};as=PartialObjectMetadataList;g=meta.k8s.io;v=v1`;
    const response = await api.ask("GET", PODS, undefined, accept(`${clause},application/json`));
    const envelope = decodeEnvelope(bytesOf(response));
    assert.ok(envelope.kind === "ok");
    assert.equal(envelope.value.kind, "PartialObjectMetadataList");
    const list = decodeMessage(META + "PartialObjectMetadataList", envelope.value.raw);
    assert.ok(list.kind === "ok");
    assert.equal(list.value.items[0].metadata.name, "a");
  }));

Deno.test("formats: a body in protobuf creates the same object as JSON", () =>
  withApi(async (api) => {
    const secret = (name: string) => ({
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name },
      data: { token: "AQID" },
      type: "Opaque",
    });
    const typeName = "io.k8s.api.core.v1.Secret";
    const bodies = [
      ["json", new TextEncoder().encode(JSON.stringify(secret("json")))],
      ["protobuf", encodeObject(typeName, secret("protobuf"))],
    ] as const;
    for (const [format, body] of bodies) {
      const headers = { "content-type": MEDIA_TYPES[format] };
      const response = await api.ask("POST", SECRETS, body, { headers });
      assert.equal(response.status, 201, response.text);
      assert.deepEqual(response.json.data, { token: "AQID" });
    }
  }));

Deno.test("formats: a watch is length-prefixed protobuf messages", () =>
  withApi(async (api) => {
    await api.ask("POST", PODS, podNamed("a"));
    const { json } = await api.ask("GET", `${PODS}/a`);
    const url = `${PODS}?watch=1&resourceVersion=0`;
    const protobuf = await api.ask("GET", url, undefined, accept(MEDIA_TYPES.protobuf));
    assert.equal(protobuf.response.contentType, `${MEDIA_TYPES.protobuf};stream=watch`);
    const frame = await firstChunk(protobuf);
    const length = new DataView(frame.buffer, frame.byteOffset).getUint32(0);
    assert.equal(length, frame.length - 4);
    const [type, object] = readWatchEvent(frame.subarray(4));
    assert.equal(type, "ADDED");
    assert.deepEqual(protobufOf(object), json);
  }));

/** The two fields of meta/v1's WatchEvent: a type, and an embedded message with raw bytes. */
function readWatchEvent(message: Uint8Array): [string, Uint8Array] {
  const [type, rest] = readField(message, 0x0a);
  const [extension] = readField(rest, 0x12);
  const [object] = readField(extension, 0x0a);
  return [new TextDecoder().decode(type), object];
}

function readField(bytes: Uint8Array, tag: number): [Uint8Array, Uint8Array] {
  assert.equal(bytes[0], tag);
  let length = 0;
  let at = 1;
  for (let shift = 0;; shift += 7) {
    const byte = bytes[at++];
    length |= (byte & 0x7f) << shift;
    if (byte < 0x80) break;
  }
  return [bytes.subarray(at, at + length), bytes.subarray(at + length)];
}

async function firstChunk(response: TestResponse): Promise<Uint8Array> {
  const { body } = response.response;
  assert.ok(body.kind === "stream", response.text);
  for await (const bytes of body.stream) {
    body.stream.close();
    return bytes;
  }
  throw new Error("the watch ended before its first event");
}

Deno.test("formats: a Status has the format of the requested response", () =>
  withApi(async (api) => {
    const missing = `${PODS}/none`;
    const { json } = await api.ask("GET", missing);
    assert.equal(json.reason, "NotFound");
    const protobuf = await api.ask("GET", missing, undefined, accept(MEDIA_TYPES.protobuf));
    assert.equal(protobuf.response.contentType, MEDIA_TYPES.protobuf);
    assert.equal(protobufOf(bytesOf(protobuf)).reason, "NotFound");
  }));

Deno.test("formats: an unsupported one returns 406 with the supported ones", () =>
  withApi(async (api) => {
    const xml = await api.ask("GET", PODS, undefined, accept("application/xml"));
    assert.equal(xml.status, 406);
    assert.equal(
      xml.json.message,
      "only the following media types are accepted: application/json, application/yaml, " +
        "application/vnd.kubernetes.protobuf",
    );
    const yamlWatch = await api.ask("GET", `${PODS}?watch=1`, undefined, accept(MEDIA_TYPES.yaml));
    assert.equal(yamlWatch.status, 406);
  }));

Deno.test("formats: the first supported clause of Accept applies", () => {
  const table = "as=Table;g=meta.k8s.io;v=v1";
  const cases = [
    [`${MEDIA_TYPES.protobuf};${table}, application/json;${table}`, "json", "table"],
    [`${MEDIA_TYPES.protobuf},application/json`, "protobuf", "object"],
    ["application/cbor, application/json;q=0.9", "json", "object"],
    ["application/json;q=0.5, application/yaml", "yaml", "object"],
    ["*/*", "json", "object"],
  ] as const;
  for (const [header, format, shape] of cases) {
    assert.deepEqual(negotiate(header), { format, shape }, header);
  }
  assert.throws(() => negotiate(`application/json;${table}`, OFFERS.unlisted), { code: 406 });
  assert.equal(
    negotiate(`application/json;${table}, application/json`, OFFERS.unlisted).shape,
    "object",
  );
  const both = `${MEDIA_TYPES.protobuf}, application/json`;
  assert.equal(negotiate(both, OFFERS.untyped).format, "json");
});

Deno.test("discovery is served in each format, the version only in JSON", () =>
  withApi(async (api) => {
    const get = (path: string, type: string) => api.ask("GET", path, undefined, accept(type));
    for (const path of ["/api", "/apis", "/api/v1", "/apis/apps", "/apis/apps/v1"]) {
      const { json } = await get(path, MEDIA_TYPES.json);
      const yaml = parseYaml(new TextDecoder().decode(bytesOf(await get(path, MEDIA_TYPES.yaml))));
      assert.deepEqual(yaml, { duplicates: [], value: json }, path);
      const envelope = decodeEnvelope(bytesOf(await get(path, MEDIA_TYPES.protobuf)));
      assert.ok(envelope.kind === "ok");
      const { kind, apiVersion: _, ...fields } = json;
      const message = decodeMessage(META + kind, envelope.value.raw);
      assert.ok(message.kind === "ok");
      assert.deepEqual(JSON.parse(JSON.stringify(message.value)), fields, path);
      assert.equal((await get(path, "text/html")).status, 406);
    }
    assert.equal((await get("/version", MEDIA_TYPES.yaml)).status, 406);
    assert.equal((await get("/version", `${MEDIA_TYPES.protobuf}, */*`)).status, 200);
  }));

Deno.test("a Table and the metadata in its rows have the requested version", () =>
  withApi(async (api) => {
    for (const version of ["v1", "v1beta1"]) {
      const type = accept(`application/json;as=Table;v=${version};g=meta.k8s.io`);
      for (const path of ["/api/v1/namespaces", "/api/v1/namespaces/default"]) {
        const { json } = await api.ask("GET", path, undefined, type);
        const versions = [json.apiVersion, json.rows[0].object.apiVersion];
        assert.deepEqual(versions, Array(2).fill(`meta.k8s.io/${version}`));
      }
    }
  }));

Deno.test("a write that prefers a minimal response gets its code and warnings, or its error", () =>
  withApi(async (api) => {
    const path = "/api/v1/namespaces/default/configmaps";
    const minimal = { headers: { prefer: "return=minimal" } };
    const create = () => api.ask("POST", path, { metadata: { name: "one" }, other: 1 }, minimal);
    const { response: { body, headers }, status } = await create();
    assert.equal(status, 201);
    assert(body.kind === "bytes" && body.bytes.length === 0);
    assert.match(headers.join(), /unknown field/);
    assert.equal((await create()).json.reason, "AlreadyExists");
    const read = await api.ask("GET", `${path}/one`, undefined, minimal);
    assert.equal(read.json.metadata.name, "one");
  }));

Deno.test("the rows of a listed Table omit managedFields on request, and nothing else", () =>
  withApi(async (api) => {
    const path = "/api/v1/namespaces/default/configmaps";
    await api.ask("POST", `${path}?fieldManager=me`, {
      metadata: { name: "one" },
      data: { a: "1" },
    });
    const metadataOf = async (parameter: string) => {
      const type = accept(`application/json;as=Table;v=v1;g=meta.k8s.io${parameter}`);
      const query = "?fieldSelector=metadata.name=one";
      return (await api.ask("GET", path + query, undefined, type)).json.rows[0].object.metadata;
    };
    const short = await metadataOf(";drop=metadata.managedFields");
    const { managedFields, ...rest } = await metadataOf("");
    assert.equal(managedFields[0].manager, "me");
    assert.deepEqual(short, rest);
  }));
