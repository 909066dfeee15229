/**
 * Tests of the gRPC codec, compared with a general protobuf library, for the messages of all gRPC
 * services.
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import protobuf from "protobufjs";
import { KEY_MANAGEMENT } from "../../apiserver/encryption/kms/messages.ts";
import { MESSAGES as CRI } from "../../kubelet/cri/messages.ts";
import { CSI_NODE } from "../../kubelet/csi/protocol.ts";
import { CLAIM_SERVICES } from "../../kubelet/devices/claim_protocol.ts";
import { DEVICE_PLUGIN } from "../../kubelet/devices/protocol.ts";
import { MessageCodec, type MessageTable } from "./codec.ts";

const LISTS = { Lists: ["signed 1 *int64", "small 2 *uint32", "raw 3 *bytes", "texts 4 *string"] };

/** Parses a message of the table for the library. */
function parseDeclared(text: string) {
  const [name, number, declared] = text.split(" ");
  const isMap = /^map(:|$)/.test(declared);
  const type = isMap ? declared.slice(4) || "string" : declared.replace("*", "");
  return { name, number: Number(number), type, isMap, isList: declared.startsWith("*") };
}

function libraryOf(table: MessageTable): protobuf.Root {
  const root = new protobuf.Root();
  for (const [name, fields] of Object.entries(table)) {
    const message = new protobuf.Type(name);
    for (const { isList, isMap, name, number, type } of fields.map(parseDeclared)) {
      const rule = isList ? "repeated" : undefined;
      message.add(
        isMap
          ? new protobuf.MapField(name, number, "string", type)
          : new protobuf.Field(name, number, type, rule),
      );
    }
    root.add(message);
  }
  root.resolveAll();
  return root;
}

const SCALARS: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  string: fc.string({ unit: "grapheme", maxLength: 200 }),
  bool: fc.boolean(),
  bytes: fc.uint8Array({ maxLength: 200 }),
  int32: fc.integer(),
  int64: fc.maxSafeInteger(),
  uint32: fc.nat(),
  uint64: fc.maxSafeNat(),
};

/** A random subset of a message's fields, each with a value of its type. */
function valueOf(table: MessageTable, message: string): fc.Arbitrary<Record<string, unknown>> {
  const fields = table[message].map(parseDeclared).map(({ isList, isMap, name, type }) => {
    const one = SCALARS[type] ?? valueOf(table, type);
    const key = fc.string({ minLength: 1, maxLength: 9 }).filter((text) => text !== "__proto__");
    if (isMap) return [name, fc.dictionary(key, one, { maxKeys: 4 })] as const;
    return [name, isList ? fc.array(one, { maxLength: 3 }) : one] as const;
  });
  return fc.record(Object.fromEntries(fields), { requiredKeys: [] });
}

const PROPERTY = { numRuns: 40 };
const [CLAIMS] = CLAIM_SERVICES.values();

for (
  const [table, name] of [
    [CRI, "RunPodSandboxRequest"],
    [CRI, "CreateContainerRequest"],
    [CRI, "StopContainerRequest"],
    [CSI_NODE.messages, "NodePublishVolumeRequest"],
    [CLAIMS.messages, "ClaimsRequest"],
    [KEY_MANAGEMENT.messages, "DecryptRequest"],
    [LISTS, "Lists"],
  ] as const
) {
  Deno.test(`the library reads ${name} as it was written`, () => {
    const codec = new MessageCodec(table);
    const type = libraryOf(table).lookupType(name);
    const read = (bytes: Uint8Array) => type.toObject(type.decode(bytes), { defaults: true });
    fc.assert(
      fc.property(valueOf(table, name), (value) => {
        const expected = type.encode(type.fromObject(value)).finish();
        assert.deepEqual(plain(read(codec.encode(name, value))), plain(read(expected)));
      }),
      PROPERTY,
    );
  });
}

for (
  const [table, name] of [
    [CRI, "ListContainersResponse"],
    [CRI, "ContainerStatusResponse"],
    [CRI, "ExecSyncResponse"],
    [CSI_NODE.messages, "NodeGetInfoResponse"],
    [DEVICE_PLUGIN.messages, "AllocateResponse"],
    [CLAIMS.messages, "NodePrepareResourcesResponse"],
    [KEY_MANAGEMENT.messages, "EncryptResponse"],
    [LISTS, "Lists"],
  ] as const
) {
  Deno.test(`${name} is read completely, and absent fields are empty`, () => {
    const codec = new MessageCodec(table);
    const type = libraryOf(table).lookupType(name);
    fc.assert(
      fc.property(valueOf(table, name), (value) => {
        const bytes = type.encode(type.fromObject(value)).finish();
        const expected = type.toObject(type.decode(bytes), { defaults: true, longs: Number });
        assert.deepEqual(plain(codec.decode(name, bytes)), plain(expected));
      }),
      PROPERTY,
    );
  });
}

/**
 * Bytes as text: one library returns arrays for empty values, and the other returns buffers for
 * others.
 */
function plain(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value, (_, one) => {
    return one instanceof Uint8Array ? [...one] : one?.type === "Buffer" ? one.data : one;
  }));
}

Deno.test("malformed messages and values of a wrong type are rejected", () => {
  const codec = new MessageCodec({ ...CRI, ...LISTS });
  const malformed = /malformed protobuf message ExecSyncResponse/;
  assert.throws(() => codec.decode("ExecSyncResponse", Uint8Array.of(10, 99)), malformed);
  assert.throws(() => codec.decode("Lists", Uint8Array.of(10, 1, 200)), /malformed list/);
  assert.throws(() => codec.encode("ExecRequest", { containerId: 1 }), /containerId is not a str/);
  assert.throws(() => codec.encode("StopContainerRequest", { timeout: "soon" }), /timeout is not/);
});

Deno.test("random bytes are a message or an error, and nothing else", () => {
  const codec = new MessageCodec({ ...CRI, ...CLAIMS.messages });
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      for (const name of ["ContainerStatusResponse", "NodePrepareResourcesResponse"]) {
        try {
          assert.equal(typeof codec.decode(name, bytes), "object");
        } catch (error) {
          assert.match((error as Error).message, /^malformed /);
        }
      }
    }),
    { numRuns: 2_000 },
  );
});

Deno.test("a map entry without a value has the empty message, and no key changes the map", () => {
  const codec = new MessageCodec(CLAIMS.messages);
  const entry = (
    key: string,
  ) => [10, key.length + 2, 10, key.length, ...new TextEncoder().encode(key)];
  const bytes = Uint8Array.from([...entry("uid"), ...entry("__proto__")]);
  const { claims } = codec.decode<{ claims: object }>("NodeUnprepareResourcesResponse", bytes);
  assert.deepEqual(Object.entries(claims), [["uid", { error: "" }], ["__proto__", { error: "" }]]);
  assert.equal(Object.getPrototypeOf(claims), Object.prototype);
});
