/** The state that the plans of a key pass on, and the parts of the key that change between them. */
import type { PlanInput } from "./controller.ts";

interface Retained {
  readonly basis: readonly unknown[];
  readonly state: unknown;
}

const NO_PARTS: ReadonlySet<string> = new Set();

export class PlanMemory {
  readonly #changed = new Map<string, Set<string>>();
  readonly #retained = new Map<string, Retained>();

  note(key: string, part: string): void {
    const parts = this.#changed.get(key);
    if (parts === undefined) this.#changed.set(key, new Set([part]));
    else parts.add(part);
  }

  /** Runs one plan of a key. It loses its state if it throws, or does not call `recall`. */
  lend<T>(key: string, plan: (memory: Pick<PlanInput, "changed" | "recall">) => T): T {
    const last = this.#retained.get(key);
    this.#retained.delete(key);
    let next: Retained | undefined;
    const result = plan({
      changed: this.#changed.get(key) ?? NO_PARTS,
      recall: <State>(basis: readonly unknown[], update: (last?: State) => State) => {
        const isValid = last?.basis.every((value, at) => value === basis[at]);
        const state = update(isValid ? last!.state as State : undefined);
        next = { basis, state };
        return state;
      },
    });
    this.#changed.delete(key);
    if (next !== undefined) this.#retained.set(key, next);
    return result;
  }
}
