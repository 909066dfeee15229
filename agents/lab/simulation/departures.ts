/** The end times of placed pods, earliest first; ties are ordered by arrival. */

export class Departures {
  /** End time of each pod, by its index in the workload; Infinity = it has none. */
  readonly #endMillis: Float64Array;
  /** A binary heap of pods, by the end time that they had when they were added. */
  readonly #pods: number[] = [];
  readonly #dueMillis: number[] = [];

  constructor(pods: number) {
    this.#endMillis = new Float64Array(pods).fill(Infinity);
  }

  /** Infinity = none. */
  get nextMillis(): number {
    while (this.#pods.length > 0 && this.#endMillis[this.#pods[0]] !== this.#dueMillis[0]) {
      this.#pop();
    }
    return this.#dueMillis[0] ?? Infinity;
  }

  /** Replaces the end time of a pod; Infinity = none. */
  set(pod: number, atMillis: number): void {
    if (this.#endMillis[pod] === atMillis) return;
    this.#endMillis[pod] = atMillis;
    if (atMillis === Infinity) return;
    this.#pods.push(pod);
    this.#dueMillis.push(atMillis);
    for (let at = this.#pods.length - 1; at > 0;) {
      const parent = (at - 1) >> 1;
      if (!this.#isBefore(at, parent)) break;
      this.#swap(at, parent);
      at = parent;
    }
  }

  /** @returns the next pod that ends until a time, -1 = none */
  take(nowMillis: number): number {
    if (this.nextMillis > nowMillis) return -1;
    const pod = this.#pods[0];
    this.#pop();
    this.#endMillis[pod] = Infinity;
    return pod;
  }

  #pop(): void {
    this.#swap(0, this.#pods.length - 1);
    this.#pods.pop();
    this.#dueMillis.pop();
    for (let at = 0;;) {
      let first = at;
      for (let child = 2 * at + 1; child <= 2 * at + 2; child++) {
        if (child < this.#pods.length && this.#isBefore(child, first)) first = child;
      }
      if (first === at) return;
      this.#swap(at, first);
      at = first;
    }
  }

  #isBefore(a: number, b: number): boolean {
    const [due, pods] = [this.#dueMillis, this.#pods];
    return due[a] < due[b] || (due[a] === due[b] && pods[a] < pods[b]);
  }

  #swap(a: number, b: number): void {
    const [due, pods] = [this.#dueMillis, this.#pods];
    [due[a], due[b]] = [due[b], due[a]];
    [pods[a], pods[b]] = [pods[b], pods[a]];
  }
}
