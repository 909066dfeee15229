/** The ConfigMaps with CAs that Gateways and policies name: one watch each, as others can be large. */
import type { KubeObject } from "../../api/meta.ts";
import { configMaps } from "../../api/resources.ts";
import type { Client } from "../../client/client.ts";
import { Informer } from "../../client/informer.ts";
import type { Clock } from "../../machine/clock.ts";

export class FollowedConfigMaps {
  readonly #options: { readonly client: Client; readonly clock: Clock };
  readonly #onChange: () => void;
  readonly #informers = new Map<string, Informer>();
  readonly #used = new Set<string>();

  constructor(options: { readonly client: Client; readonly clock: Clock }, onChange: () => void) {
    this.#options = options;
    this.#onChange = onChange;
  }

  /** @returns undefined if it does not exist, or until it was listed */
  get(namespace: string, name: string): KubeObject | undefined {
    const key = `${namespace}/${name}`;
    this.#used.add(key);
    let informer = this.#informers.get(key);
    if (informer === undefined) {
      const { client, clock } = this.#options;
      const fieldSelector = `metadata.name=${name}`;
      informer = new Informer({ client, clock, resource: configMaps, namespace, fieldSelector });
      this.#informers.set(key, informer);
      informer.addHandler(this.#onChange);
      informer.start();
    }
    return informer.lister.get({ namespace, name });
  }

  /** Stops watching those that were not read since the last call. */
  sweep(): void {
    for (const [key, informer] of this.#informers) {
      if (this.#used.has(key)) continue;
      informer.stop();
      this.#informers.delete(key);
    }
    this.#used.clear();
  }
}
