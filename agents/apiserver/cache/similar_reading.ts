/**
 * Decodes JSON by its differences from the previous object. The pods of one workload differ only in
 * strings such as names, times and addresses; their other parts are shared, and not parsed or
 * checked again. Accepts only texts that `JSON.parse` and `checkDecoded` would read the same way.
 */
import { type Field, mustTypeInfo, type TypeInfo } from "../../api/schema/fields.ts";
import { checkDecoded } from "../../api/schema/strict.ts";
import { encodeUtf8 } from "../../api/text/utf8.ts";

// deno-lint-ignore no-explicit-any
type Json = any;

/** A value of the previous object. */
interface Part {
  /** Name or index in the value around it. */
  readonly name: string | number;
  /** Bytes before it: a bracket or comma, and its name. */
  headBytes: number;
  /** Bytes of its JSON. */
  bytes: number;
  value: Json;
  /** A copy of the value that is not frozen, and therefore much faster to copy. */
  draft: Json;
  /** The field that it is, or is an item of; absent in a value without a schema. */
  readonly field: Field | undefined;
  readonly owner: TypeInfo;
  /** True for a whole list or map of the field. */
  readonly isContainer: boolean;
  /** True in `metadata.managedFields`, whose text is checked but whose value is not updated. */
  readonly isSkipped: boolean;
  parts: readonly Part[] | null;
}

// deno-lint-ignore no-control-regex
const STRING = /^"[^"\\\x00-\x1f]*(?:\\["\\/bfnrt][^"\\\x00-\x1f]*)*"$/;
const [QUOTE, COMMA, COLON, BACKSLASH] = [0x22, 0x2c, 0x3a, 0x5c];
const [OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];
/** Relative difference in length from which two texts are not compared. */
const LENGTH_TOLERANCE = 1 / 64;
/** Up to this length, a string is built faster from its characters than by the decoder. */
const SHORT_BYTES = 128;

const decoder = new TextDecoder();
const NOTHING: Uint8Array = new Uint8Array(0);

export class SimilarReader {
  readonly #root: Part;
  #old = NOTHING;
  #text = NOTHING;
  #oldWords = viewOf(NOTHING);
  #words = this.#oldWords;
  /** Position in the text. */
  #at = 0;
  /** The corresponding position in the previous text, less `#at`. */
  #shift = 0;
  /** Position of the next difference. */
  #sameUntil = 0;

  /**
   * @param object checked and complete; its parts are shared with the results, and must not change
   * @param bytes length of its JSON
   */
  constructor(typeName: string, object: object, bytes: number) {
    const owner = mustTypeInfo(typeName);
    const field = { kind: "message", ref: typeName } as Field;
    const place = { name: "", headBytes: 0, bytes, value: object, field, owner };
    this.#root = newPart(place, false, false);
  }

  /**
   * @param text must not change afterwards
   * @returns an object, with the `metadata.managedFields` of the first one; null if the text
   *   differs in more than strings, and the reader must not be used again
   */
  read(text: Uint8Array): Json | null {
    const root = this.#root;
    if (Math.abs(text.length - root.bytes) > root.bytes * LENGTH_TOLERANCE) return null;
    // The check may have tidied the first object, so its own text could differ from it.
    if (this.#text === NOTHING) this.#turnTo(encodeUtf8(JSON.stringify(root.value)));
    root.bytes = this.#text.length;
    this.#turnTo(text);
    this.#resume(0, 0);
    return this.#readPart(root) && this.#at === text.length ? root.value : null;
  }

  #turnTo(text: Uint8Array): void {
    this.#old = this.#text;
    this.#oldWords = this.#words;
    this.#text = text;
    this.#words = viewOf(text);
  }

  /** Continues at positions of the text and the previous one, and finds the next difference. */
  #resume(at: number, oldAt: number): void {
    const shift = this.#shift = oldAt - at;
    this.#at = at;
    const words = this.#words, oldWords = this.#oldWords;
    const end = Math.min(this.#text.length, this.#old.length - shift);
    while (at + 4 <= end && words.getInt32(at, true) === oldWords.getInt32(at + shift, true)) {
      at += 4;
    }
    while (at < end && words.getUint8(at) === oldWords.getUint8(at + shift)) at++;
    this.#sameUntil = at;
  }

  #skipSame(bytes: number): boolean {
    if (this.#at + bytes > this.#sameUntil) return false;
    this.#at += bytes;
    return true;
  }

  /** Updates a part to the value at the current position. */
  #readPart(part: Part): boolean {
    if (this.#skipSame(part.bytes)) return true;
    const start = this.#at;
    const isNested = typeof part.value === "object" && part.value !== null;
    if (!(isNested ? this.#readParts(part) : this.#readString(part))) return false;
    part.bytes = this.#at - start;
    return true;
  }

  #readParts(whole: Part): boolean {
    const parts = whole.parts ??= partsOf(whole, this.#old, this.#at + this.#shift);
    if (parts.length === 0) return false;
    const isList = Array.isArray(whole.value);
    let isChanged = false;
    for (let at = 0; at < parts.length; at++) {
      const part = parts[at];
      if (this.#skipSame(part.headBytes + part.bytes)) continue;
      const { value } = part;
      if (!this.#skipSame(part.headBytes) && !this.#readName(part)) return false;
      if (!this.#readPart(part)) return false;
      if (part.value === value) continue;
      (whole.draft ??= isList ? [...whole.value] : { ...whole.value })[part.name] = part.value;
      isChanged = true;
    }
    if (isChanged) whole.value = Object.freeze(isList ? whole.draft.slice() : { ...whole.draft });
    return this.#skipSame(1);
  }

  /** Names in managed fields contain values, such as the pod's address. */
  #readName(part: Part): boolean {
    const start = this.#at;
    if (!part.isSkipped || part.field !== undefined || typeof part.name !== "string") return false;
    const end = endOfString(this.#text, start + 1);
    if (!this.#skipSame(1) || stringAt(this.#text, start + 1, end) === null) return false;
    if (this.#text[end] !== COLON) return false;
    this.#resume(end + 1, start + this.#shift + part.headBytes);
    part.headBytes = end + 1 - start;
    return true;
  }

  #readString(part: Part): boolean {
    const { field, owner } = part;
    if (typeof part.value !== "string" || field === undefined) return false;
    const end = endOfString(this.#text, this.#at);
    let value = stringAt(this.#text, this.#at, end);
    if (value === null) return false;
    if (field.kind !== "string") {
      if (field.container !== "one") return false;
      const checked = checkDecoded(owner.fullName, { [field.name]: value });
      if (checked.kind === "error" || checked.value[field.name] !== value) return false;
      // Equal times are one string.
      value = checked.value[field.name];
    }
    if (!part.isSkipped) part.value = value;
    this.#resume(end, this.#at + this.#shift + part.bytes);
    return true;
  }
}

function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}

/** @returns the position after the string whose first quote is at `start` */
function endOfString(text: Uint8Array, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== QUOTE) at += text[at] === BACKSLASH ? 2 : 1;
  return at + 1;
}

/** @returns the position after a value in valid JSON without white space */
function endOfValue(text: Uint8Array, start: number): number {
  for (let at = start, depth = 0;;) {
    const byte = text[at];
    if (byte === OPEN_LIST || byte === OPEN_OBJECT) depth++;
    else if (byte === CLOSE_LIST || byte === CLOSE_OBJECT) {
      if (depth-- === 0) return at;
    } else if (byte === COMMA && depth === 0 || at >= text.length) return at;
    at = byte === QUOTE ? endOfString(text, at) : at + 1;
  }
}

/** @returns null unless it is a JSON string that is not empty, which can mean an omitted field */
function stringAt(text: Uint8Array, start: number, end: number): string | null {
  if (text[start] !== QUOTE || end > text.length || end - start === 2) return null;
  if (end - start <= SHORT_BYTES) {
    const codes: number[] = new Array(end - start - 2);
    let count = 0;
    for (; count < codes.length; count++) {
      const code = codes[count] = text[start + 1 + count];
      if (code < 0x20 || code > 0x7f || code === BACKSLASH) break;
    }
    if (count === codes.length) return String.fromCharCode.apply(null, codes);
  }
  const json = decoder.decode(text.subarray(start, end));
  return STRING.test(json) ? JSON.parse(json) : null;
}

function newPart(
  place: Pick<Part, "name" | "headBytes" | "bytes" | "value" | "field" | "owner">,
  isContainer: boolean,
  isSkipped: boolean,
): Part {
  const { name, headBytes, bytes, value, field, owner } = place;
  const draft = null, parts = null;
  return { name, headBytes, bytes, value, draft, field, owner, isContainer, isSkipped, parts };
}

/** @param text contains the JSON of the whole at `start` */
function partsOf(whole: Part, text: Uint8Array, start: number): Part[] {
  const isList = Array.isArray(whole.value);
  const isMessage = !whole.isContainer && whole.field?.kind === "message" && !isList;
  const owner = isMessage ? mustTypeInfo(whole.field!.ref) : whole.owner;
  const isOwnMetadata = whole.name === "metadata" && whole.owner.isKind;
  return Object.keys(whole.value).map((key, at) => {
    const headBytes = isList ? 1 : endOfString(text, start + 1) + 1 - start;
    const bytes = endOfValue(text, start + headBytes) - start - headBytes;
    start += headBytes + bytes;
    const field = isMessage ? owner.byName.get(key) : whole.isContainer ? whole.field : undefined;
    return newPart(
      { name: isList ? at : key, headBytes, bytes, value: whole.value[key], field, owner },
      isMessage && field?.container !== "one",
      whole.isSkipped || isOwnMetadata && key === "managedFields",
    );
  });
}
