/**
 * Password hashing, compatible with etcd so that snapshots work in both directions. Hashing is
 * slow, so it runs in another thread, with a bounded queue. Passwords must not be logged or
 * retained.
 * Source: bcrypt, `$2a$` with cost 10, as etcd's `--bcrypt-cost` has it by default.
 */
import type { PasswordQuestion, PasswordResponse } from "./password_worker.ts";

/** Further logins are rejected while this many are being checked. */
const MAX_WAITING = 128;

interface Waiting {
  readonly resolve: (response: PasswordResponse["answer"]) => void;
  readonly reject: (error: Error) => void;
}

export class Passwords {
  #worker: Worker | null = null;
  #nextId = 1;
  readonly #waiting = new Map<number, Waiting>();

  /** True if so many logins are waiting that a new one should be rejected. */
  get isBusy(): boolean {
    return this.#waiting.size >= MAX_WAITING;
  }

  /** @returns a hash with a random salt. Errors: rejects when the thread fails. */
  async hash(password: string): Promise<string> {
    return String(await this.#ask({ password, stored: null }));
  }

  /** @returns whether the password matches `stored`. Errors: rejects when the thread fails. */
  async check(password: string, stored: string): Promise<boolean> {
    return await this.#ask({ password, stored }) === true;
  }

  #ask(question: Omit<PasswordQuestion, "id">): Promise<PasswordResponse["answer"]> {
    const id = this.#nextId++;
    const worker = this.#worker ??= this.#start();
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      worker.postMessage({ ...question, id } satisfies PasswordQuestion);
    });
  }

  #start(): Worker {
    const worker = new Worker(new URL("./password_worker.ts", import.meta.url), { type: "module" });
    worker.onmessage = ({ data }: MessageEvent<PasswordResponse>) => {
      this.#waiting.get(data.id)?.resolve(data.answer);
      this.#waiting.delete(data.id);
      // Logins are rare, and an idle thread would keep the process alive.
      if (this.#waiting.size === 0) this.#end();
    };
    worker.onerror = (event) => {
      event.preventDefault();
      for (const { reject } of this.#waiting.values()) reject(new Error(event.message));
      this.#waiting.clear();
      this.#end();
    };
    return worker;
  }

  #end(): void {
    this.#worker?.terminate();
    this.#worker = null;
  }
}
