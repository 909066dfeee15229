/**
 * Parses and formats the heads of HTTP/1.1 messages. Rejects ambiguous ones, which would allow
 * request smuggling. Fields are a list of names in lower case, each followed by its value.
 * Source: RFC 9112 sections 3 to 6.
 */

export interface Head {
  /** The request line or status line. */
  readonly line: string;
  readonly fields: string[];
  /** The values of `connection`, for `hasOption`. */
  readonly options: string;
  /** Undefined if no field states it; null for an unknown transfer encoding. */
  readonly bodyLength: number | "chunked" | undefined | null;
}

/** Matches the method, the target and the minor version. */
export const REQUEST_LINE =
  /^([!#$%&'*+\-.^_`|~0-9A-Za-z]+) (\/[\x21-\x7e\x80-\xff]*|\*|https?:\/\/[\x21-\x7e\x80-\xff]+) HTTP\/1\.([01])$/;
const NAME = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/;
// deno-lint-ignore no-control-regex
const CONTROL = /[\x00-\x08\x0a-\x1f\x7f]/;
const OUTER_SPACE = /^[ \t]+|[ \t]+$/g;
const LINE_FEED = 10;
const CARRIAGE_RETURN = 13;
export const BLANK_LINE_BYTES = 4;

/** @returns the offset of the blank line after a header, -1 if it has not arrived */
export function findBlankLine(bytes: Uint8Array): number {
  for (let at = BLANK_LINE_BYTES - 1; at < bytes.length;) {
    const byte = bytes[at];
    // No blank line has this byte, so none ends at one of the next three.
    if (byte !== LINE_FEED && byte !== CARRIAGE_RETURN) at += BLANK_LINE_BYTES;
    else if (
      byte === LINE_FEED && bytes[at - 1] === CARRIAGE_RETURN &&
      bytes[at - 2] === LINE_FEED && bytes[at - 3] === CARRIAGE_RETURN
    ) return at - 3;
    else at++;
  }
  return -1;
}

/**
 * @param text Latin-1, up to the blank line, without it
 * @returns null if a field is malformed, or lengths contradict each other
 */
export function parseHead(text: string): Head | null {
  const lineEnd = text.indexOf("\r\n");
  const fields: string[] = [];
  for (let at = lineEnd; at >= 0;) {
    const start = at + 2;
    at = text.indexOf("\r\n", start);
    if (!addField(fields, at < 0 ? text.slice(start) : text.slice(start, at))) return null;
  }
  let bodyLength: Head["bodyLength"];
  let options = "";
  for (let i = 0; i < fields.length; i += 2) {
    const value = fields[i + 1];
    if (fields[i] === "content-length") {
      if (bodyLength !== undefined || !/^\d{1,15}$/.test(value)) return null;
      bodyLength = Number(value);
    } else if (fields[i] === "transfer-encoding") {
      if (bodyLength !== undefined) return null;
      bodyLength = value.toLowerCase() === "chunked" ? "chunked" : null;
    } else if (fields[i] === "connection") options += `,${value.toLowerCase()}`;
  }
  return { line: lineEnd < 0 ? text : text.slice(0, lineEnd), fields, options, bodyLength };
}

/** Appends the name and the value of a line. @returns false if it is malformed */
export function addField(fields: string[], line: string): boolean {
  const colon = line.indexOf(":");
  if (colon < 1 || CONTROL.test(line)) return false;
  const name = line.slice(0, colon);
  if (!NAME.test(name)) return false;
  const value = line.slice(line.charCodeAt(colon + 1) === 0x20 ? colon + 2 : colon + 1);
  fields.push(name.toLowerCase(), trim(value));
  return true;
}

function trim(value: string): string {
  const isSpace = (code: number) => code === 0x20 || code === 0x09;
  const isPadded = isSpace(value.charCodeAt(0)) || isSpace(value.charCodeAt(value.length - 1));
  return isPadded ? value.replace(OUTER_SPACE, "") : value;
}

export function valuesOf(fields: readonly string[], name: string): string[] {
  const values: string[] = [];
  for (let i = 0; i < fields.length; i += 2) if (fields[i] === name) values.push(fields[i + 1]);
  return values;
}

/** True if a value is valid in a header. */
export function isFieldValue(value: string): boolean {
  return !CONTROL.test(value);
}

export function isToken(text: string): boolean {
  return NAME.test(text);
}

/** @param options values of `connection`, joined with commas, in lower case */
export function hasOption(options: string, option: string): boolean {
  return options.includes(option) && options.split(",").some((one) => one.trim() === option);
}

const REASONS = new Map<number, string>([
  [100, "Continue"],
  [101, "Switching Protocols"],
  [200, "OK"],
  [201, "Created"],
  [202, "Accepted"],
  [204, "No Content"],
  [206, "Partial Content"],
  [301, "Moved Permanently"],
  [302, "Found"],
  [303, "See Other"],
  [304, "Not Modified"],
  [307, "Temporary Redirect"],
  [308, "Permanent Redirect"],
  [400, "Bad Request"],
  [401, "Unauthorized"],
  [403, "Forbidden"],
  [404, "Not Found"],
  [405, "Method Not Allowed"],
  [408, "Request Timeout"],
  [409, "Conflict"],
  [413, "Content Too Large"],
  [421, "Misdirected Request"],
  [429, "Too Many Requests"],
  [431, "Request Header Fields Too Large"],
  [499, "Client Closed Request"],
  [500, "Internal Server Error"],
  [501, "Not Implemented"],
  [502, "Bad Gateway"],
  [503, "Service Unavailable"],
  [504, "Gateway Timeout"],
]);

/** @returns the reason phrase, "" for a status without one */
export function reasonOf(status: number): string {
  return REASONS.get(status) ?? "";
}

/** @param first request or status line. @returns the head with its blank line */
export function formatHead(first: string, fields: readonly string[]): string {
  let text = `${first}\r\n`;
  for (let i = 0; i < fields.length; i += 2) text += `${fields[i]}: ${fields[i + 1]}\r\n`;
  return `${text}\r\n`;
}
