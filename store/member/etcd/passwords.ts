/**
 * Password hashing, compatible with etcd so that snapshots work in both directions. Hashing is
 * slow, so it runs in another thread, with a bounded queue. Passwords must not be logged or
 * retained.
 * Source: bcrypt, `$2a$` with cost 10, as etcd's `--bcrypt-cost` has it by default.
 */
import type { PasswordRequest } from "./password_worker.ts";
import { ThreadClient } from "../../base/threads/requests.ts";

/** Further logins are rejected while this many are being checked. */
const MAX_WAITING = 128;

export class Passwords {
  readonly #thread = new ThreadClient<PasswordRequest, boolean | string>(() =>
    new Worker(new URL("./password_worker.ts", import.meta.url), { type: "module" })
  );

  /** True if so many logins are waiting that a new one should be rejected. */
  get isBusy(): boolean {
    return this.#thread.pendingCount >= MAX_WAITING;
  }

  /** @returns a hash with a random salt. Errors: rejects when the thread fails. */
  async hash(password: string): Promise<string> {
    return String(await this.#thread.request({ password, stored: null }));
  }

  /** @returns whether the password matches `stored`. Errors: rejects when the thread fails. */
  async check(password: string, stored: string): Promise<boolean> {
    return await this.#thread.request({ password, stored }) === true;
  }
}
