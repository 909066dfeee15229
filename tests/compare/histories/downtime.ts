/** Holds back the requests of histories while their cluster restarts, so that none is lost. */
import type { Client } from "../../../agents/client/client.ts";

export class Downtime {
  /** `performance.now()` at the end of the last restart; Infinity during one. */
  endMillis = 0;
  #restarted: Promise<void> | undefined;
  readonly #requests = new Set<Promise<unknown>>();

  /** @returns a client whose requests wait for the end of a restart */
  guard(client: Client): Client {
    return new Proxy(client, {
      get: (_, method: keyof Client) => async (...args: unknown[]) => {
        await this.#restarted;
        const request = Reflect.apply(client[method], client, args);
        this.#requests.add(request);
        return await request.finally(() => this.#requests.delete(request));
      },
    });
  }

  /** Restarts once the pending requests have ended. Errors: rejects as `restart` does. */
  async during(restart: () => Promise<void>): Promise<void> {
    this.endMillis = Infinity;
    await (this.#restarted = Promise.allSettled(this.#requests).then(restart));
    this.endMillis = performance.now();
  }
}
