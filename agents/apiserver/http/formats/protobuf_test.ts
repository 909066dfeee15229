/** Tests of responses, events and lists that are made of stored bytes. */
import assert from "node:assert/strict";
import { configMaps } from "../../../api/resources.ts";
import { decodeObject } from "../../../api/schema/protobuf.ts";
import { joinBytes } from "../../../../store/base/join_bytes.ts";
import { encodeStored } from "../../cache/stored_bytes.ts";
import { StoredObject } from "../../cache/stored_object.ts";
import { listProtobuf, objectFrame, protobufOf, storedProtobuf } from "./protobuf.ts";
import { envelopeParts, unmanagedParts } from "./served_protobuf.ts";

function written(name: string, bytes: number, isProtobuf = false): StoredObject {
  // Decoding drops the empty field.
  const metadata = { name, namespace: "default", generateName: "" };
  const draft = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { k: "x".repeat(bytes) } };
  const value = encodeStored(draft, isProtobuf);
  return new StoredObject(`/registry/configmaps/default/${name}`, value, 1, draft);
}

Deno.test("protobuf: a list is complete if its objects are released before it is sent", async () => {
  const items = [false, true].flatMap((
    isProtobuf,
  ) => [written("small", 10, isProtobuf), written("large", 100_000, isProtobuf)]);
  for (let round = 0; round < 2; round++) {
    const { chunks } = await listProtobuf(
      configMaps,
      { items, metadata: {}, isPartial: false },
      {},
    );
    for (const item of items) item.release();
    const list = decodeObject(joinBytes([...chunks]));
    assert(list.kind === "ok");
    const lengthOf = ({ data }: { data: { k: string } }) => data.k.length;
    assert.deepEqual(list.value.items.map(lengthOf), [10, 100_000, 10, 100_000]);
  }
});

Deno.test("protobuf: only the last 16 MiB of large objects in JSON retain their encodings", () => {
  const items = Array.from({ length: 20 }, (_, i) => written(`c${i}`, 1_000_000));
  const small = written("small", 10);
  const bufferOf = (item: StoredObject) => item.protobuf.buffer;
  const [ofSmall, ...buffers] = [small, ...items].map(bufferOf);
  assert(bufferOf(small) === ofSmall && bufferOf(items[19]) === buffers[19]);
  assert(bufferOf(items[0]) !== buffers[0]);
});

Deno.test("protobuf: a watch event without managedFields equals a full encoding", () => {
  for (const size of [0, 1, 100, 127, 128, 16_384]) {
    const entry = { manager: "m".repeat(size), fieldsV1: { "f:data": {} } };
    for (const managedFields of [undefined, [entry], [entry, entry]]) {
      const metadata = { name: "n", labels: { a: "b".repeat(size) }, finalizers: ["f"] };
      const draft = { apiVersion: "v1", kind: "ConfigMap", data: { k: "v" } };
      const value = encodeStored({ ...draft, metadata: { ...metadata, managedFields } }, true);
      const served = { ...draft, metadata: { ...metadata, resourceVersion: "1234" } };
      assert.deepEqual(
        joinBytes(unmanagedParts(value, 1234, "ADDED")),
        objectFrame("ADDED", served),
      );
    }
  }
});

Deno.test("protobuf: stored bytes with the revision equal a full encoding, in each form", async () => {
  // Lengths around those at which a varint grows.
  const sizes = [0, 16_250].flatMap((from) => Array.from({ length: 140 }, (_, i) => from + i));
  for (const size of sizes) {
    for (
      const draft of [
        { metadata: { name: "n".repeat(size) } },
        { metadata: { name: "n", labels: { a: "ä" } }, data: { k: "x".repeat(size) } },
      ].map((one) => ({ apiVersion: "v1", kind: "ConfigMap", ...one }))
    ) {
      const stored = new StoredObject("/registry/configmaps/a/n", encodeStored(draft, true), 1234);
      const { object } = stored;
      assert.deepEqual(storedProtobuf(configMaps, stored), protobufOf(object));
      const parts = envelopeParts(stored.protobuf, 1234, "MODIFIED");
      assert.deepEqual(joinBytes(parts), objectFrame("MODIFIED", object));
      const list = await listProtobuf(
        configMaps,
        { items: [stored], metadata: {}, isPartial: false },
        {},
      );
      const whole = { apiVersion: "v1", kind: "ConfigMapList", items: [object] };
      assert.deepEqual(joinBytes([...list.chunks]), protobufOf(whole));
    }
  }
});
