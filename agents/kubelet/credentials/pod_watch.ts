/** A watch that runs only while pods of this node need it. */
import { type Change, Informer, type InformerOptions } from "../../client/informer.ts";

export class PodWatch {
  /** UIDs of the pods. */
  readonly pods = new Set<string>();
  readonly #options: InformerOptions;
  readonly #onChanges: (changes: readonly Change[]) => void;
  #informer: Informer | null = null;

  constructor(options: InformerOptions, onChanges: (changes: readonly Change[]) => void) {
    this.#options = options;
    this.#onChanges = onChanges;
  }

  /** Starts the watch for the first pod. */
  use(podUid: string): Informer {
    this.pods.add(podUid);
    if (this.#informer === null) {
      this.#informer = new Informer(this.#options);
      this.#informer.addHandler(this.#onChanges);
      this.#informer.start();
    }
    return this.#informer;
  }

  /** Stops the watch after the last pod. */
  forget(podUid: string): void {
    if (this.pods.delete(podUid) && this.pods.size === 0) this.stop();
  }

  stop(): void {
    this.#informer?.stop();
    this.#informer = null;
  }
}
