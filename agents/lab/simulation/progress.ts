/**
 * Shows the progress of an experiment in one line on a terminal; prints nothing if the output is
 * not a terminal.
 */

const encoder = new TextEncoder();

export class Progress {
  readonly #total: number;
  readonly #isShown = Deno.stderr.isTerminal();
  readonly #startedMillis = performance.now();

  constructor(total: number) {
    this.#total = total;
    this.show(0);
  }

  show(done: number): void {
    const seconds = (performance.now() - this.#startedMillis) / 1000;
    const left = done === 0 ? "" : `, ${Math.ceil(seconds / done * (this.#total - done))} s left`;
    this.#write(`\r\x1b[K${done} of ${this.#total} runs${left}`);
  }

  end(): void {
    this.#write("\r\x1b[K");
  }

  #write(text: string): void {
    if (this.#isShown) Deno.stderr.writeSync(encoder.encode(text));
  }
}
