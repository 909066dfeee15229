/** The body of an HTTP/1.1 message, as it arrives. Source: RFC 9112 sections 6 and 7. */

const MAX_CHUNK_LINE_BYTES = 1024;

/** Finds a body in the bytes that follow its head. */
export class BodyReader {
  readonly #isChunked: boolean;
  /** Bytes still to come of the body, or of the chunk. */
  #left: number;
  /** The next expected part of a chunked body. */
  #next: "size" | "data" | "break" | "trailer" = "size";
  isDone: boolean;
  /** Why the body is malformed, in the words of Go's client. */
  problem: string | null = null;

  /** @param length bytes; Infinity = until the connection ends */
  constructor(length: number | "chunked") {
    this.#isChunked = length === "chunked";
    this.#left = length === "chunked" ? 0 : length;
    this.isDone = length === 0;
  }

  /** True if at most trailers are missing. */
  get hasAllData(): boolean {
    return this.isDone || this.#next === "trailer";
  }

  /**
   * @param onData given views of `bytes`
   * @returns how many bytes were used; the rest is to be offered again, with more behind it
   */
  take(bytes: Uint8Array, onData: (bytes: Uint8Array) => void): number {
    let at = 0;
    while (!this.isDone && this.problem === null && at < bytes.length) {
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
        if (bytes.length - at > MAX_CHUNK_LINE_BYTES) this.problem = "header line too long";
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
      if (text !== "") this.problem = "malformed chunked encoding";
      this.#next = "size";
    } else if (this.#next === "trailer") {
      this.isDone = text === "";
    } else {
      const size = /^0{0,8}([0-9a-f]{1,8})[ \t]*(;.*)?$/i.exec(text);
      if (size === null) return void (this.problem = "invalid byte in chunk length");
      this.#left = parseInt(size[1], 16);
      this.#next = this.#left === 0 ? "trailer" : "data";
    }
  }
}
