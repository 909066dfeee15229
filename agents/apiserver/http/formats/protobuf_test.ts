/** Tests of protobuf lists whose objects the cache releases while they are sent. */
import assert from "node:assert/strict";
import { configMaps } from "../../../api/resources.ts";
import { decodeObject } from "../../../api/schema/protobuf.ts";
import { joinBytes } from "../../../../store/base/join_bytes.ts";
import { encodeStored } from "../../cache/stored_bytes.ts";
import { StoredObject } from "../../cache/stored_object.ts";
import { listProtobuf, storedProtobuf } from "./protobuf.ts";

function written(name: string, bytes: number): StoredObject {
  // Decoding drops the empty field.
  const metadata = { name, namespace: "default", generateName: "" };
  const draft = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { k: "x".repeat(bytes) } };
  const { layout, value } = encodeStored(draft);
  return new StoredObject(`/registry/configmaps/default/${name}`, value, 1, { draft, layout });
}

Deno.test("protobuf: a list is complete if its objects are released before it is sent", async () => {
  const items = [written("small", 10), written("large", 100_000)];
  for (let round = 0; round < 2; round++) {
    const chunks = await listProtobuf(configMaps, { items, metadata: {}, isPartial: false }, {});
    for (const item of items) item.release();
    const list = decodeObject(joinBytes([...chunks]));
    assert(list.kind === "ok");
    const lengthOf = ({ data }: { data: { k: string } }) => data.k.length;
    assert.deepEqual(list.value.items.map(lengthOf), [10, 100_000]);
  }
});

Deno.test("protobuf: only the last 16 MiB of large objects retain their encodings", () => {
  const items = Array.from({ length: 20 }, (_, i) => written(`c${i}`, 1_000_000));
  const small = written("small", 10);
  const bufferOf = (item: StoredObject) => storedProtobuf(configMaps, item).buffer;
  const [ofSmall, ...buffers] = [small, ...items].map(bufferOf);
  assert(bufferOf(small) === ofSmall && bufferOf(items[19]) === buffers[19]);
  assert(bufferOf(items[0]) !== buffers[0]);
});
