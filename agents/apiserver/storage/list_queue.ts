/**
 * Reads one list at a time from the store. Each has its own copies of the objects, which count for
 * its user's budget only when it is complete.
 */
import { tooManyRequests } from "../../api/status.ts";
import type { Clock } from "../interfaces.ts";

const WAIT_MILLIS = 30_000;

export class ListQueue {
  #last: Promise<unknown> = Promise.resolve();

  /** Errors: rejects with ApiError 429 if the earlier lists took too long, and as `read` does. */
  run<T>(clock: Clock, read: () => Promise<T>): Promise<T> {
    const startMillis = clock.nowMillis();
    const result = this.#last.then(() => {
      if (clock.nowMillis() - startMillis <= WAIT_MILLIS) return read();
      throw tooManyRequests("too many lists of earlier revisions are waiting; try again later");
    });
    // The queue must not retain the list.
    this.#last = result.then(() => {}, () => {});
    return result;
  }
}
