/** A client of the store that runs until the test stops it. */
import { until } from "../../until.ts";

export class ClientProcess {
  readonly #child: Deno.ChildProcess;
  readonly #exited: Promise<void>;
  #output = "";
  #errors = "";
  hasExited = false;

  /** @param child has all three standard streams piped */
  constructor(child: Deno.ChildProcess) {
    this.#child = child;
    this.#exited = Promise.all([
      read(child.stdout, (text) => this.#output += text),
      read(child.stderr, (text) => this.#errors += text),
      child.status,
    ]).then(() => void (this.hasExited = true));
  }

  /** @returns the complete lines of its output that match */
  lines(pattern: RegExp = /./): string[] {
    return this.#output.split("\n").slice(0, -1).filter((line) => pattern.test(line));
  }

  /** Errors: throws with the end of the output if the client exits first, or after the deadline. */
  async shows(pattern: RegExp): Promise<void> {
    const isShown = () => this.lines(pattern).length > 0;
    await until(() => isShown() || this.hasExited).catch(() => {});
    if (isShown()) return;
    const reason = this.hasExited ? "has exited" : "still runs";
    throw new Error(`no ${pattern}; the client ${reason}:\n${this.describe()}`);
  }

  describe(): string {
    return this.#output.slice(-500) + this.#errors.slice(-2000);
  }

  async closeInput(text: string): Promise<void> {
    await ReadableStream.from([new TextEncoder().encode(text)]).pipeTo(this.#child.stdin);
  }

  async stop(signal: Deno.Signal): Promise<void> {
    try {
      this.#child.kill(signal);
    } catch {
      // It has exited already.
    }
    await this.#exited;
  }
}

async function read(stream: ReadableStream<BufferSource>, take: (text: string) => void) {
  for await (const text of stream.pipeThrough(new TextDecoderStream())) take(text);
}
