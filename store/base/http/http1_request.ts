/** The head of an HTTP/1.1 request, and its body as it arrives. Source: RFC 9112. */

export interface RequestHead {
  readonly method: string;
  readonly target: string;
  /** Of the version: 0 or 1. */
  readonly minor: number;
  /** Names in lower case; what came several times is joined with commas. */
  readonly fields: ReadonlyMap<string, string>;
  readonly body: BodyReader;
}

const LINE = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+) (\/\S*|\*) HTTP\/1\.([01])$/;
const FIELD = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+):[ \t]*(.*?)[ \t]*$/;

/**
 * @param text up to the blank line, without it
 * @returns null for what is no request, or one whose end two readers could see in different places
 */
export function parseHead(text: string): RequestHead | null {
  const [first, ...lines] = text.split("\r\n");
  const line = LINE.exec(first);
  if (line === null) return null;
  const fields = new Map<string, string>();
  for (const one of lines) {
    const field = FIELD.exec(one);
    if (field === null) return null;
    const name = field[1].toLowerCase();
    const known = fields.get(name);
    fields.set(name, known === undefined ? field[2] : `${known}, ${field[2]}`);
  }
  const body = bodyOf(fields);
  if (body === null) return null;
  return { method: line[1], target: line[2], minor: Number(line[3]), fields, body };
}

function bodyOf(fields: ReadonlyMap<string, string>): BodyReader | null {
  const encoding = fields.get("transfer-encoding");
  const length = fields.get("content-length");
  if (encoding !== undefined) {
    const isKnown = encoding.toLowerCase() === "chunked" && length === undefined;
    return isKnown ? new BodyReader("chunked") : null;
  }
  if (length === undefined) return new BodyReader(0);
  return /^\d{1,15}$/.test(length) ? new BodyReader(Number(length)) : null;
}

const MAX_CHUNK_LINE_BYTES = 1024;

/** Finds a body in the bytes that follow its head. */
export class BodyReader {
  readonly #isChunked: boolean;
  /** Bytes still to come of the body, or of the chunk. */
  #left: number;
  /** The next expected part of a chunked body. */
  #next: "size" | "data" | "break" | "trailer" = "size";
  isDone: boolean;
  isMalformed = false;

  constructor(length: number | "chunked") {
    this.#isChunked = length === "chunked";
    this.#left = length === "chunked" ? 0 : length;
    this.isDone = length === 0;
  }

  /**
   * @param onData given views of `bytes`
   * @returns how many bytes were used; the rest is to be offered again, with more behind it
   */
  take(bytes: Uint8Array, onData: (bytes: Uint8Array) => void): number {
    let at = 0;
    while (!this.isDone && !this.isMalformed && at < bytes.length) {
      if (!this.#isChunked || this.#next === "data") {
        const end = Math.min(bytes.length, at + this.#left);
        onData(bytes.subarray(at, end));
        this.#left -= end - at;
        at = end;
        if (this.#left === 0 && !this.#isChunked) this.isDone = true;
        else if (this.#left === 0) this.#next = "break";
        continue;
      }
      const end = bytes.indexOf(10, at);
      if (end < 0) {
        this.isMalformed = bytes.length - at > MAX_CHUNK_LINE_BYTES;
        break;
      }
      this.#takeLine(new TextDecoder("latin1").decode(bytes.subarray(at, end)));
      at = end + 1;
    }
    return at;
  }

  #takeLine(line: string): void {
    const text = line.replace(/\r$/, "");
    if (this.#next === "break") {
      this.isMalformed = text !== "";
      this.#next = "size";
    } else if (this.#next === "trailer") {
      this.isDone = text === "";
    } else {
      const size = /^([0-9a-f]{1,8})[ \t]*(;.*)?$/i.exec(text);
      this.isMalformed = size === null;
      this.#left = size === null ? 0 : parseInt(size[1], 16);
      this.#next = this.#left === 0 ? "trailer" : "data";
    }
  }
}
