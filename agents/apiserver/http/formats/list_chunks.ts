/**
 * Encodes lists in pieces, in every text format: the part before the items, each item,
 * the part after them. Encodes an item only when its piece is read.
 */
import { encodeUtf8 } from "../../../api/text/utf8.ts";
import defer * as yaml from "../../../api/text/yaml.ts";
import { prettyJsonOf, yamlItemOf } from "./indented.ts";
import type { Format } from "./negotiate.ts";

/** The layout of a list whose last member contains the items. */
export interface ListLayout {
  readonly format: Exclude<Format, "protobuf">;
  readonly isPretty: boolean;
  /** The list's other members; undefined ones are left out. */
  readonly members: Readonly<Record<string, unknown>>;
  /** `items`, `rows` */
  readonly field: string;
}

const NOTHING = new Uint8Array(0);
const COMMA = encodeUtf8(",");

interface Frame {
  readonly head: Uint8Array;
  readonly tail: Uint8Array;
  /** Between two items. */
  readonly comma: Uint8Array;
  readonly encode: (item: unknown) => Uint8Array;
}

/**
 * Encodes a list item by item.
 * @param valueOf returns an item's value; called when it is encoded
 */
export function listChunks<T>(
  layout: ListLayout,
  items: readonly T[],
  valueOf: (item: T) => unknown,
): Iterable<Uint8Array> {
  const { encode, ...frame } = frameOf(layout, items.length);
  return framed(frame, items, (item) => encode(valueOf(item)));
}

/** A JSON list of items that are already encoded. */
export function jsonListChunks<T>(
  members: ListLayout["members"],
  items: readonly T[],
  bytesOf: (item: T) => Uint8Array,
): Iterable<Uint8Array> {
  return framed(jsonFrame(members, "items"), items, bytesOf);
}

function framed<T>(
  { head, comma, tail }: Omit<Frame, "encode">,
  items: readonly T[],
  encode: (item: T) => Uint8Array,
): Iterable<Uint8Array> {
  return {
    *[Symbol.iterator]() {
      yield head;
      for (let i = 0; i < items.length; i++) {
        if (i > 0 && comma !== NOTHING) yield comma;
        yield encode(items[i]);
      }
      if (tail !== NOTHING) yield tail;
    },
  };
}

function frameOf({ format, isPretty, members, field }: ListLayout, length: number): Frame {
  switch (format) {
    case "json":
      return isPretty ? prettyFrame(members, field, length) : jsonFrame(members, field);
    case "yaml":
      return {
        head: encodeUtf8(`${yaml.formatYaml(members)}${field}:${length === 0 ? " []" : ""}\n`),
        comma: NOTHING,
        encode: (item) => encodeUtf8(`  ${indent(yamlItemOf(item), "  ")}`),
        tail: NOTHING,
      };
  }
}

function jsonFrame(members: ListLayout["members"], field: string): Frame {
  return {
    head: encodeUtf8(`${JSON.stringify(members).slice(0, -1)},${JSON.stringify(field)}:[`),
    comma: COMMA,
    encode: (item) => encodeUtf8(JSON.stringify(item)),
    tail: encodeUtf8("]}\n"),
  };
}

function prettyFrame(members: ListLayout["members"], field: string, length: number): Frame {
  const before = JSON.stringify(members, null, 2).slice(0, -"\n}".length);
  return {
    head: encodeUtf8(`${before},\n  ${JSON.stringify(field)}: [`),
    comma: COMMA,
    encode: (item) => encodeUtf8(`\n    ${indent(prettyJsonOf(item), "    ")}`),
    tail: encodeUtf8(length === 0 ? "]\n}\n" : "\n  ]\n}\n"),
  };
}

/** Indents all lines except the first one and empty ones. */
function indent(text: string, by: string): string {
  return text.replace(/\n(?!\n|$)/g, `\n${by}`);
}
