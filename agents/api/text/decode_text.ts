/**
 * Decodes the bytes of a text file as editors, spreadsheets and shells save them: UTF-8 with or
 * without a byte-order mark, UTF-16 with one, lines that end in LF, CRLF or CR.
 */

export type DecodedText =
  /** Lines end in LF, those of PEM are not indented; there is no byte-order mark. */
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "malformed"; readonly message: string };

const LF = 0x0a;
const CR = 0x0d;
const ADVICE = "save the file as UTF-8";

/** Byte-order marks; that of UTF-32LE begins with that of UTF-16LE. */
const MARKS: readonly (readonly [encoding: string, mark: readonly number[]])[] = [
  ["utf-32", [0xff, 0xfe, 0, 0]],
  ["utf-32", [0, 0, 0xfe, 0xff]],
  ["utf-8", [0xef, 0xbb, 0xbf]],
  ["utf-16le", [0xff, 0xfe]],
  ["utf-16be", [0xfe, 0xff]],
];

/**
 * @param linesBefore number of preceding lines, if the bytes are a later part of a file
 * @returns the text, or the problem of the bytes and its line
 */
export function decodeText(bytes: Uint8Array, linesBefore = 0): DecodedText {
  const [encoding] = MARKS.find(([, mark]) => mark.every((byte, at) => bytes[at] === byte)) ??
    ["utf-8"];
  if (encoding === "utf-32") return malformed(`the file is UTF-32; ${ADVICE}`);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    const line = encoding === "utf-8" ? lineOfBadUtf8(bytes) : lineOfBadUtf16(encoding, bytes);
    return malformed(
      `line ${linesBefore + line} is not valid ${encoding.slice(0, 6).toUpperCase()}; ${ADVICE}`,
    );
  }
  const zero = text.indexOf("\0");
  if (zero >= 0) {
    const line = linesBefore + text.slice(0, zero).split("\n").length;
    return malformed(`line ${line} has a NUL character, as UTF-16 without a mark has; ${ADVICE}`);
  }
  const lines = text.includes("\r") ? text.replace(/\r\n?/g, "\n") : text;
  return { kind: "text", text: /^-----BEGIN /m.test(lines) ? tidyPem(lines) : lines };
}

/** Trailing spaces, which terminals add to copied text, break some parsers. */
function tidyPem(text: string): string {
  return text.split("\n").map((line) => line.trimEnd()).join("\n");
}

function malformed(message: string): DecodedText {
  return { kind: "malformed", message };
}

/** A byte of a multi-byte character never equals a line end, so each line is decoded separately. */
function lineOfBadUtf8(bytes: Uint8Array): number {
  const decoder = new TextDecoder("utf-8", { fatal: true });
  let line = 1;
  for (let start = 0, at = 0; at <= bytes.length; at++) {
    if (at < bytes.length && bytes[at] !== LF && bytes[at] !== CR) continue;
    try {
      decoder.decode(bytes.subarray(start, at));
    } catch {
      return line;
    }
    if (bytes[at] === CR && bytes[at + 1] === LF) at++;
    start = at + 1;
    line++;
  }
  return line;
}

function lineOfBadUtf16(encoding: string, bytes: Uint8Array): number {
  const text = new TextDecoder(encoding).decode(bytes);
  return text.slice(0, text.indexOf("\ufffd")).split(/\r\n?|\n/).length;
}
