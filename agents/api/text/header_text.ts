/**
 * PURE. Text in HTTP headers. Go sends and reads it as UTF-8, whereas a header's value in JavaScript
 * has one character per byte.
 */
import { encodeUtf8 } from "./utf8.ts";

const BEYOND_ASCII = /[\u0080-\uffff]/;
const BEYOND_BYTES = /[\u0100-\uffff]/;
/** Two names must not become equal by a dropped or replaced character. */
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** The UTF-8 of a text, with one character per byte. */
export function bytesAsCharacters(text: string): string {
  if (!BEYOND_ASCII.test(text)) return text;
  return Array.from(encodeUtf8(text), (byte) => String.fromCharCode(byte)).join("");
}

/** The text of a header's value. Bytes that are not UTF-8 are Latin-1, as Python sends it. */
export function decodeHeader(value: string): string {
  if (!BEYOND_ASCII.test(value) || BEYOND_BYTES.test(value)) return value;
  try {
    return decoder.decode(Uint8Array.from(value, (char) => char.charCodeAt(0)));
  } catch {
    return value;
  }
}

/** Escapes the key of a user's extra for the name of a header, in lower case for HTTP/2. */
export function escapeExtraKey(key: string): string {
  return bytesAsCharacters(key).replace(
    /[^\w!#$&'*+.^`|~-]/g,
    (char) => `%${char.charCodeAt(0).toString(16).padStart(2, "0")}`,
  ).toLowerCase();
}
