/** Waits of a member's long tasks. They end with it, so that no timer keeps its process alive. */
import type { Timer } from "../interfaces.ts";
import type { Member } from "./member.ts";

export class Pauses {
  readonly #member: Member;
  readonly #timer: Timer;
  readonly #ends = new Set<() => void>();

  constructor(member: Member, timer: Timer) {
    this.#member = member;
    this.#timer = timer;
  }

  wait(millis: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const end = () => {
      cancel();
      this.#ends.delete(end);
      resolve();
    };
    const cancel = this.#timer.after(millis, end);
    if (this.#member.stopped) end();
    else this.#ends.add(end);
    return promise;
  }

  /** Call it after the member has stopped. */
  close(): void {
    for (const end of this.#ends) end();
  }
}
