/** The number of placed pods of each template, so that finding the unused ones reads no pod. */

import type { PodTemplate } from "./pod_row.ts";

export class TemplateCounts {
  readonly #counts = new Map<PodTemplate, number>();
  /** Pods mostly come in series of one template, which are counted without the map. */
  #last: PodTemplate | null = null;
  #lastChange = 0;

  change(template: PodTemplate, sign: 1 | -1): void {
    if (template !== this.#last) this.#flush();
    this.#last = template;
    this.#lastChange += sign;
  }

  has(template: PodTemplate): boolean {
    this.#flush();
    return this.#counts.has(template);
  }

  #flush(): void {
    if (this.#last === null) return;
    const count = (this.#counts.get(this.#last) ?? 0) + this.#lastChange;
    if (count === 0) this.#counts.delete(this.#last);
    else this.#counts.set(this.#last, count);
    this.#last = null;
    this.#lastChange = 0;
  }
}
