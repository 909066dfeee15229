/**
 * Go's strings are bytes, which need not be valid UTF-8 and are ordered as bytes.
 * Source: Go's unicode/utf8 and encoding/json.
 */

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
const REPLACEMENT = "\ufffd";

/** The text that Go's JSON has for these bytes: U+FFFD for each byte that is not valid. */
export function decodeGoText(bytes: Uint8Array): string {
  const text = decoder.decode(bytes);
  if (!text.includes(REPLACEMENT)) return text;
  // The decoder replaces all bytes of an incomplete character together, but 0xff singly.
  const marked = Uint8Array.from(bytes);
  for (let at = 0; at < bytes.length;) {
    const length = bytes[at] < 0xe0 ? 1 : bytes[at] < 0xf0 ? 3 : 4;
    let end = at + 1;
    while (end < at + length && (bytes[end] & 0xc0) === 0x80) end++;
    if (end < at + length) marked[at] = 0xff;
    at = end;
  }
  return decoder.decode(marked);
}

/** Differs from JavaScript's order in that characters beyond U+FFFF are last. */
export function compareAsUtf8(a: string, b: string): number {
  for (let at = 0; at < a.length && at < b.length; at++) {
    if (a[at] !== b[at]) return a.codePointAt(at)! - b.codePointAt(at)!;
  }
  return a.length - b.length;
}
