/**
 * Opens files also when clients' connections have taken all file descriptors of the process: the log
 * can't wait for them. A few descriptors are held open for that. Closing one and opening the file is
 * one step on the thread, so that no connection takes it in between.
 */

/** A new segment, its directory, own snapshots, some that are sent, and a segment that is read. */
const COUNT = 11;
const LIMIT_CODES: readonly string[] = ["EMFILE", "ENFILE"];

export class SpareFiles {
  readonly #held: Deno.FsFile[] = [];
  #wanted = 0;

  get isInUse(): boolean {
    return this.#held.length < this.#wanted;
  }

  /** From now on, `open` finds a free descriptor. */
  hold(): void {
    this.#wanted = COUNT;
    this.refill();
  }

  release(): void {
    this.#wanted = 0;
    for (const file of this.#held.splice(0)) file.close();
  }

  /** Reopens the spare descriptors that `open` used. Call it after each file that is closed. */
  refill(): void {
    try {
      while (this.#held.length < this.#wanted) this.#held.push(Deno.openSync("/dev/null"));
    } catch (error) {
      if (!isLimit(error)) throw error;
    }
  }

  /**
   * @param open needs one descriptor
   * Errors: throws the errors of `open`; "too many open files" only after all spare descriptors are
   * in use.
   */
  open<T>(open: () => T): T {
    for (;;) {
      try {
        return open();
      } catch (error) {
        const spare = isLimit(error) ? this.#held.pop() : undefined;
        if (spare === undefined) throw error;
        spare.close();
      }
    }
  }
}

function isLimit(error: unknown): boolean {
  const { code = "" } = error as { readonly code?: string };
  return LIMIT_CODES.includes(code);
}
