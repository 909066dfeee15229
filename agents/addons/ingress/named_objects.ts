/**
 * The Secrets or ConfigMaps that routes name, with one watch each: the others can be large, and the
 * proxy must not hold them.
 */
import type { KubeObject } from "../../api/meta.ts";
import type { ApiError } from "../../api/status.ts";
import { Informer, type InformerOptions } from "../../client/informer.ts";

export class NamedObjects<T extends KubeObject> {
  readonly #informers = new Map<string, Informer<T>>();
  readonly #used = new Set<string>();
  readonly #loading = new Set<Informer<T>>();

  constructor(
    private readonly options: InformerOptions<T>,
    private readonly onChange: () => void,
  ) {}

  /** True while an object that `get` did not return might exist. */
  get isLoading(): boolean {
    return this.#loading.size > 0;
  }

  get(namespace: string, name: string): T | undefined {
    const key = `${namespace}/${name}`;
    // Annotations can name anything, but a selector can't.
    if (!/^[a-z\d-]{1,63}\/[a-z\d.-]{1,253}$/.test(key)) return undefined;
    this.#used.add(key);
    if (!this.#informers.has(key)) this.#informers.set(key, this.#watch(namespace, name));
    return this.#informers.get(key)!.lister.get({ namespace, name });
  }

  /** Stops watching those that were not read since the last call. */
  sweep(): void {
    for (const [key, informer] of this.#informers) {
      if (this.#used.has(key)) continue;
      informer.stop();
      this.#informers.delete(key);
      this.#loading.delete(informer);
    }
    this.#used.clear();
  }

  #watch(namespace: string, name: string): Informer<T> {
    const loaded = () => this.#loading.delete(informer) && this.onChange();
    const onFailure = (error: ApiError) => {
      this.options.onFailure?.(error);
      // An object that is forbidden, or can't be decrypted, must not hold up the other routes.
      if (error.code === 403 || error.code === 500) loaded();
    };
    const fieldSelector = `metadata.name=${name}`;
    const informer = new Informer<T>({ ...this.options, namespace, fieldSelector, onFailure });
    this.#loading.add(informer);
    informer.addHandler(this.onChange);
    void informer.whenSynced().then(loaded);
    informer.start();
    return informer;
  }
}
