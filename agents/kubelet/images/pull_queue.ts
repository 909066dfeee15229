/**
 * Runs the pulls of one image one after another. CRI-O downloads and stores an image once for each
 * pod that pulls it concurrently, so a hundred new replicas would fill the disk. Different images
 * are pulled in parallel: a large one, or a registry that hangs, does not delay the others.
 */
export class PullQueue {
  /** By image, the end of its last pull. */
  readonly #last = new Map<string, Promise<unknown>>();

  /** `hasWaited` is true if another pull ran first, which may have fetched the image. */
  run<T>(image: string, pull: (hasWaited: boolean) => Promise<T>): Promise<T> {
    const result = this.#last.get(image)?.then(() => pull(true)) ?? pull(false);
    const forget = (): boolean => this.#last.get(image) === ended && this.#last.delete(image);
    const ended = result.then(forget, forget);
    this.#last.set(image, ended);
    return result;
  }
}
