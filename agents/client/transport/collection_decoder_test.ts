/** Tests of lists and watches in protobuf: split frames, unknown fields, and servers with JSON. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { joinBytes } from "../../../store/base/join_bytes.ts";
import { configMaps } from "../../api/resources.ts";
import { encodeMessage, envelopeAround } from "../../api/schema/protobuf_encode.ts";
import { encodeUtf8 } from "../../api/text/utf8.ts";
import { objectFrame } from "../../apiserver/http/formats/protobuf.ts";
import { eventHead } from "../../apiserver/http/formats/served_protobuf.ts";
import { createHttpsClient } from "../https.ts";
import { CollectionDecoder } from "./collection_decoder.ts";

const TYPE = { apiVersion: "v1", kind: "ConfigMap" };
const text = fc.array(fc.constantFrom('"', "\\", "é", "😀", "\n", "\ufeff", "a"), { maxLength: 4 })
  .map((parts) => `a${parts.join("")}`);

Deno.test("events are the same however their bytes are split, in JSON and in protobuf", () => {
  const cases = [fc.array(text, { maxLength: 4 }), fc.integer({ min: 1, max: 300 })] as const;
  fc.assert(
    fc.property(...cases, fc.boolean(), (names, size, isJson) => {
      const events = names.map((name) => ({
        type: "ADDED",
        object: { ...TYPE, metadata: { name, labels: { name } } },
      }));
      const bytes = isJson
        ? encodeUtf8(events.map((it) => `${JSON.stringify(it)}\n`).join(""))
        : joinBytes(events.map(({ type, object }) => objectFrame(type, object)));
      const reader = new CollectionDecoder().events();
      const read = [];
      for (let at = 0; at < bytes.length; at += size) {
        const piece = bytes.slice(at, at + size);
        read.push(...reader.push(piece));
        piece.fill(0);
      }
      assert.deepEqual(read, events);
    }),
    { numRuns: 300 },
  );
});

const KNOWN = { ...TYPE, metadata: { name: "a" } };
const NEWER = { ...KNOWN, newField: true };

/** A server of a later release, in which ConfigMaps have a field 15. */
function respondAsNewer(request: Request): Response {
  const isWatch = new URL(request.url).searchParams.has("watch");
  if (!request.headers.get("accept")!.includes("protobuf")) {
    const value = isWatch ? { type: "ADDED", object: NEWER } : { metadata: {}, items: [NEWER] };
    return new Response(`${JSON.stringify(value)}\n`);
  }
  const item = [...encodeMessage(configMaps.typeName, KNOWN), 15 << 3, 1];
  const message = isWatch ? item : [0x12, item.length, ...item];
  const kind = isWatch ? "ConfigMap" : "ConfigMapList";
  const { head, tail } = envelopeAround({ ...TYPE, kind }, message.length);
  const body = [...head, ...message, ...tail];
  return new Response(Uint8Array.of(...isWatch ? eventHead("ADDED", body.length) : [], ...body));
}

Deno.test("a client loses no field of a newer server, unless it skips fields anyway", async () => {
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    respondAsNewer,
  );
  using stack = new DisposableStack();
  const options = { server: `http://127.0.0.1:${server.addr.port}`, protobuf: true };
  const [listing, watching, skipping] = [{}, {}, { unread: new Map([[configMaps, () => false]]) }]
    .map((more) => stack.adopt(createHttpsClient({ ...options, ...more }), (it) => it.close()));
  assert.deepEqual((await listing.list(configMaps)).items, [NEWER]);
  assert.deepEqual((await skipping.list(configMaps)).items, [KNOWN]);
  const watch = async () => await Array.fromAsync(await watching.watch(configMaps));
  await assert.rejects(watch, /unknown fields; the next one uses JSON/);
  assert.deepEqual(await watch(), [[{ type: "ADDED", object: NEWER }]]);
});
