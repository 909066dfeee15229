/**
 * One object in protobuf. Its watch frame contains its envelope, which contains its message, so a
 * watch event, a response and the item of a list are views of the same bytes.
 * Source: apimachinery runtime/serializer/protobuf; WatchEvent of meta/v1 generated.proto.
 */
import { putVarint, varintSize } from "../../../../store/base/protobuf.ts";
import { EditedMessage } from "../../../api/schema/protobuf_changes.ts";
import {
  envelopeAround,
  type Identity,
  viewOfMessage,
} from "../../../api/schema/protobuf_encode.ts";

const LENGTH_BYTES = 4;
/** The length, the type of the event, and the heads of two fields. */
const FRAME_HEAD_BYTES = LENGTH_BYTES + 2 + "MODIFIED".length + 2 * 6;
const [FIRST_FIELD, SECOND_FIELD] = [0x0a, 0x12];

export class EncodedObject {
  readonly messageBytes: number;
  readonly #identity: Identity;
  /** The message in parts, until it is joined. A list sends the parts, which saves the memory. */
  #edited: EditedMessage | null = null;
  #bytes: Uint8Array | null = null;
  #messageAt = 0;
  /** The type of the event whose head precedes the envelope, and the start of that frame. */
  #type = "";
  #frameAt = 0;

  /** @param before an earlier version, whose unchanged fields are copied */
  constructor(
    typeName: string,
    identity: Identity,
    readonly object: object,
    before?: EncodedObject,
  ) {
    this.#identity = identity;
    if (before === undefined) {
      const message = viewOfMessage(typeName, object);
      this.messageBytes = message.length;
      this.#join([message]);
    } else {
      this.#edited = new EditedMessage(typeName, object, before);
      this.messageBytes = this.#edited.length;
    }
  }

  get parts(): readonly Uint8Array[] {
    return this.#edited?.parts ?? [this.message];
  }

  get message(): Uint8Array {
    return this.#joined().subarray(this.#messageAt, this.#messageAt + this.messageBytes);
  }

  get envelope(): Uint8Array {
    return this.#joined().subarray(FRAME_HEAD_BYTES);
  }

  frame(type: string): Uint8Array {
    const bytes = this.#joined();
    if (this.#type === "") [this.#type, this.#frameAt] = [type, writeHead(bytes, type)];
    if (this.#type === type) return bytes.subarray(this.#frameAt);
    // A watch with a selector can see a change as another type of event.
    const copy = bytes.slice();
    return copy.subarray(writeHead(copy, type));
  }

  #joined(): Uint8Array {
    return this.#bytes ?? this.#join(this.#edited!.parts);
  }

  #join(parts: readonly Uint8Array[]): Uint8Array {
    const { head, tail } = envelopeAround(this.#identity, this.messageBytes);
    let at = this.#messageAt = FRAME_HEAD_BYTES + head.length;
    const bytes = new Uint8Array(at + this.messageBytes + tail.length);
    bytes.set(head, FRAME_HEAD_BYTES);
    for (const part of parts) {
      bytes.set(part, at);
      at += part.length;
    }
    bytes.set(tail, at);
    this.#edited = null;
    return this.#bytes = bytes;
  }
}

/** Writes the head of a frame right before the envelope. @returns the start of the frame */
function writeHead(bytes: Uint8Array, type: string): number {
  const envelopeBytes = bytes.length - FRAME_HEAD_BYTES;
  const objectBytes = 1 + varintSize(envelopeBytes) + envelopeBytes;
  const eventBytes = 2 + type.length + 1 + varintSize(objectBytes) + objectBytes;
  const start = bytes.length - eventBytes - LENGTH_BYTES;
  let at = start;
  for (let shift = 24; shift >= 0; shift -= 8) bytes[at++] = eventBytes >>> shift;
  bytes[at++] = FIRST_FIELD;
  bytes[at++] = type.length;
  for (let i = 0; i < type.length; i++) bytes[at++] = type.charCodeAt(i);
  bytes[at++] = SECOND_FIELD;
  at = putVarint(bytes, at, objectBytes);
  bytes[at++] = FIRST_FIELD;
  putVarint(bytes, at, envelopeBytes);
  return start;
}
