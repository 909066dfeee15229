/** One informer per resource, shared by all watchers of a component. */
import type { KubeObject } from "../api/meta.ts";
import type { Resource } from "../api/resource.ts";
import type { ApiError } from "../api/status.ts";
import type { Client } from "./client.ts";
import type { Clock } from "../machine/clock.ts";
import { Informer } from "./informer.ts";

export interface InformerSetOptions {
  readonly client: Client;
  readonly clock: Clock;
  readonly watchList?: boolean;
  readonly pageSize?: number;
  readonly onFailure?: (resource: Resource, error: ApiError) => void;
}

/** Resource name in a cluster: `deployments.apps`, `pods`. */
export function resourceName(resource: Resource): string {
  let name = names.get(resource);
  if (name === undefined) {
    name = resource.group === "" ? resource.plural : `${resource.plural}.${resource.group}`;
    names.set(resource, name);
  }
  return name;
}

/** Cached, because controllers find informers by name for every change of every object. */
const names = new WeakMap<Resource, string>();

export class InformerSet {
  readonly #options: InformerSetOptions;
  readonly #informers = new Map<string, Informer>();
  /** Results of `find`, which controllers call for every read. */
  readonly #found = new Map<Resource, Informer>();
  #started = false;

  constructor(options: InformerSetOptions) {
    this.#options = options;
  }

  /** The informer of a resource, created by the first call; started immediately if the set runs. */
  of<T extends KubeObject>(resource: Resource): Informer<T> {
    const name = resourceName(resource);
    let informer = this.#informers.get(name);
    if (informer === undefined) {
      const { onFailure, ...options } = this.#options;
      informer = new Informer({
        ...options,
        resource,
        ...(onFailure && { onFailure: (error: ApiError) => onFailure(resource, error) }),
      });
      this.#informers.set(name, informer);
      if (this.#started) informer.start();
    }
    return informer as unknown as Informer<T>;
  }

  /** Stops the informer of a resource that is no longer served. */
  drop(resource: Resource): void {
    const name = resourceName(resource);
    this.#informers.get(name)?.stop();
    this.#informers.delete(name);
    this.#found.clear();
  }

  /** @returns undefined if there is no informer for the resource. */
  find(resource: Resource): Informer | undefined {
    let informer = this.#found.get(resource);
    if (informer !== undefined) return informer;
    informer = this.#informers.get(resourceName(resource));
    if (informer !== undefined) this.#found.set(resource, informer);
    return informer;
  }

  all(): readonly Informer[] {
    return [...this.#informers.values()];
  }

  start(): void {
    this.#started = true;
    for (const informer of this.#informers.values()) informer.start();
  }

  /** Resolves when each current informer has its first state. */
  async whenSynced(): Promise<void> {
    await Promise.all(this.all().map((informer) => informer.whenSynced()));
  }

  stop(): void {
    for (const informer of this.#informers.values()) informer.stop();
  }
}
