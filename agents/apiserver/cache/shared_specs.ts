/**
 * Specs that many objects have in common, such as those of replicas: retained, validated and encoded
 * once. Each resource has its own, up to a limit; a forgotten spec is validated again.
 */
import { deepFreeze } from "../../api/json_values.ts";
import type { Resource } from "../../api/resource.ts";
import { resources } from "../../api/resources.ts";

/** Maximum number of characters of cached JSON. */
const LIMIT_CHARACTERS = 4 * 1024 * 1024;

const texts = new WeakMap<object, string>();

/** @returns the JSON of a spec if it is shared */
export function sharedJson(spec: unknown): string | undefined {
  return typeof spec === "object" && spec !== null ? texts.get(spec) : undefined;
}

/** Creates the shared specs of each kind that is validated by its spec only. */
export function createValidatedSpecs(): ReadonlyMap<Resource, SharedSpecs> {
  const kinds = resources.filter(({ rules }) => rules.isEvaluatedBySpec);
  return new Map(kinds.map((resource) => [resource, new SharedSpecs()]));
}

export class SharedSpecs {
  readonly #specs = new Map<string, object>();
  #characters = 0;

  /**
   * @param text JSON of the spec.
   * @returns the shared spec, undefined if there is none.
   */
  find(text: string): object | undefined {
    return this.#specs.get(text);
  }

  /** Shares a spec from now on; it is frozen. @param text its JSON */
  add(text: string, spec: object): void {
    if (this.#characters + text.length > LIMIT_CHARACTERS) {
      for (const known of this.#specs.values()) texts.delete(known);
      this.#specs.clear();
      this.#characters = 0;
    }
    this.#characters += text.length;
    this.#specs.set(text, deepFreeze(spec));
    texts.set(spec, text);
  }
}
