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
    return this.#pods.length === 0 ? Infinity : this.#dueMillis[0];
  }

  /** Replaces the end time of a pod; Infinity = none. */
  set(pod: number, atMillis: number): void {
    if (this.#endMillis[pod] === atMillis) return;
    this.#endMillis[pod] = atMillis;
    if (atMillis === Infinity) return;
    const due = this.#dueMillis;
    const pods = this.#pods;
    let at = pods.length;
    for (; at > 0; at = (at - 1) >> 1) {
      const parent = (at - 1) >> 1;
      if (!isBefore(atMillis, pod, due[parent], pods[parent])) break;
      due[at] = due[parent];
      pods[at] = pods[parent];
    }
    due[at] = atMillis;
    pods[at] = pod;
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
    const due = this.#dueMillis;
    const pods = this.#pods;
    const atMillis = due.pop()!;
    const pod = pods.pop()!;
    if (pods.length === 0) return;
    let at = 0;
    for (let child = 1; child < pods.length; at = child, child = 2 * at + 1) {
      const other = child + 1;
      if (other < pods.length && isBefore(due[other], pods[other], due[child], pods[child])) {
        child++;
      }
      if (!isBefore(due[child], pods[child], atMillis, pod)) break;
      due[at] = due[child];
      pods[at] = pods[child];
    }
    due[at] = atMillis;
    pods[at] = pod;
  }
}

function isBefore(aMillis: number, a: number, bMillis: number, b: number): boolean {
  return aMillis < bMillis || (aMillis === bMillis && a < b);
}
