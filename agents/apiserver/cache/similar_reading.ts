/**
 * Decodes JSON by its differences from the previous object. The pods of one workload differ only in
 * strings such as names, times and addresses; their other parts are shared, and not parsed or
 * checked again. Accepts only texts that `JSON.parse` and `checkDecoded` would read the same way.
 */
import { type Field, mustTypeInfo, type TypeInfo } from "../../api/schema/fields.ts";
import { checkDecoded } from "../../api/schema/strict.ts";

// deno-lint-ignore no-explicit-any
type Json = any;

/** A value of the previous object. */
interface Part {
  /** Name or index in the value around it. */
  readonly name: string | number;
  /** The text before it: a bracket or comma, and its name. */
  head: string;
  value: Json;
  /** JSON of the value; null if it is not known yet. */
  text: string | null;
  /** The field that it is, or is an item of; absent in a value without a schema. */
  readonly field: Field | undefined;
  readonly owner: TypeInfo;
  /** True for a whole list or map of the field. */
  readonly isContainer: boolean;
  /** True in `metadata.managedFields`, whose text is checked but whose value is not updated. */
  readonly isSkipped: boolean;
  parts: readonly Part[] | null;
  /** True if it differed the last time; its parts are then compared without trying the whole. */
  varies: boolean;
}

/** A JSON string that is not empty, as an empty one can mean an omitted field. */
// deno-lint-ignore no-control-regex
const STRING = /"(?!")[^"\\\x00-\x1f]*(?:\\["\\/bfnrt][^"\\\x00-\x1f]*)*"/y;
const COLON = 0x3a;
/** Relative difference in length from which two texts are not compared. */
const LENGTH_TOLERANCE = 1 / 64;

export class SimilarReader {
  readonly #root: Part;
  #length: number;
  #text = "";
  #at = 0;

  /**
   * @param object checked and complete; its parts are shared with the results, and must not change
   * @param length of its JSON
   */
  constructor(typeName: string, object: object, length: number) {
    const owner = mustTypeInfo(typeName);
    const field = { kind: "message", ref: typeName } as Field;
    this.#root = newPart({ name: "", head: "", value: object, field, owner }, false, false);
    this.#root.varies = true;
    this.#length = length;
  }

  /**
   * @returns a frozen object, with the `metadata.managedFields` of the first one; null if the text
   *   differs in more than strings, and the reader must not be used again
   */
  read(text: string): Json | null {
    if (Math.abs(text.length - this.#length) > this.#length * LENGTH_TOLERANCE) return null;
    this.#length = text.length;
    this.#text = text;
    this.#at = 0;
    return this.#readPart(this.#root) && this.#at === text.length ? this.#root.value : null;
  }

  #skip(expected: string): boolean {
    const end = this.#at + expected.length;
    if (this.#text.slice(this.#at, end) !== expected) return false;
    this.#at = end;
    return true;
  }

  /** Updates a part to the value at the current position. */
  #readPart(part: Part): boolean {
    const { value } = part;
    const isNested = typeof value === "object" && value !== null;
    if (!(isNested && part.varies) && this.#skip(part.text ??= JSON.stringify(value))) return true;
    const start = this.#at;
    if (!(isNested ? this.#readParts(part) : this.#readString(part))) return false;
    part.text = this.#text.slice(start, this.#at);
    return true;
  }

  #readParts(whole: Part): boolean {
    const parts = whole.parts ??= partsOf(whole);
    if (parts.length === 0) return false;
    const isList = Array.isArray(whole.value);
    let copy: Json = null;
    whole.varies = whole === this.#root;
    for (let at = 0; at < parts.length; at++) {
      const part = parts[at];
      const { head, value, text } = part;
      if (!this.#skip(head) && !this.#readName(part)) return false;
      if (!this.#readPart(part)) return false;
      if (part.value !== value) {
        (copy ??= isList ? [...whole.value] : { ...whole.value })[part.name] = part.value;
      }
      if (copy !== null || part.isSkipped && (part.head !== head || part.text !== text)) {
        whole.varies = true;
      }
    }
    if (copy !== null) whole.value = Object.freeze(copy);
    return this.#skip(isList ? "]" : "}");
  }

  /** Names in managed fields contain values, such as the pod's address. */
  #readName(part: Part): boolean {
    const start = this.#at;
    if (!part.isSkipped || part.field !== undefined || typeof part.name !== "string") return false;
    if (!this.#skip(part.head[0]) || !this.#skipString()) return false;
    if (this.#text.charCodeAt(this.#at++) !== COLON) return false;
    part.head = this.#text.slice(start, this.#at);
    return true;
  }

  #skipString(): boolean {
    STRING.lastIndex = this.#at;
    if (!STRING.test(this.#text)) return false;
    this.#at = STRING.lastIndex;
    return true;
  }

  #readString(part: Part): boolean {
    const { field, owner } = part;
    const start = this.#at;
    if (typeof part.value !== "string" || field === undefined || !this.#skipString()) return false;
    // A slice would retain the whole text.
    let value: string = JSON.parse(this.#text.slice(start, this.#at));
    if (field.kind !== "string") {
      if (field.container !== "one") return false;
      const checked = checkDecoded(owner.fullName, { [field.name]: value });
      if (checked.kind === "error" || checked.value[field.name] !== value) return false;
      // Equal times are one string.
      value = checked.value[field.name];
    }
    if (!part.isSkipped) part.value = value;
    return true;
  }
}

function newPart(
  { name, head, value, field, owner }: Pick<Part, "name" | "head" | "value" | "field" | "owner">,
  isContainer: boolean,
  isSkipped: boolean,
): Part {
  const [text, parts, varies] = [null, null, false];
  return { name, head, value, text, field, owner, isContainer, isSkipped, parts, varies };
}

function partsOf(whole: Part): Part[] {
  const isList = Array.isArray(whole.value);
  const isMessage = !whole.isContainer && whole.field?.kind === "message" && !isList;
  const owner = isMessage ? mustTypeInfo(whole.field!.ref) : whole.owner;
  const isOwnMetadata = whole.name === "metadata" && whole.owner.isKind;
  return Object.entries(whole.value).map(([key, value], at) => {
    const before = at > 0 ? "," : isList ? "[" : "{";
    const head = isList ? before : `${before}${JSON.stringify(key)}:`;
    const field = isMessage ? owner.byName.get(key) : whole.isContainer ? whole.field : undefined;
    return newPart(
      { name: isList ? at : key, head, value, field, owner },
      isMessage && field?.container !== "one",
      whole.isSkipped || isOwnMetadata && key === "managedFields",
    );
  });
}
