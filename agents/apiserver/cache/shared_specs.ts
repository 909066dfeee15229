/**
 * Specs that many objects have in common: kept once, checked once, encoded once. Never shares
 * between resources, or keeps more than its limit; a forgotten spec is checked again.
 */
import { encodeUtf8 } from "../../api/text/utf8.ts";
import { deepFreeze } from "../../api/json_values.ts";
import type { Resource } from "../../api/resource.ts";
import { resources } from "../../api/resources.ts";
import type { KnownSpec } from "./stored_bytes.ts";

/** Maximum number of characters of cached JSON. */
const LIMIT_CHARACTERS = 8 * 1024 * 1024;

/** JSON of shared specs, which all objects with the same spec use. */
const encoded = new WeakMap<object, KnownSpec>();

/** @returns the JSON of a spec if it is cached. */
export function sharedJson(spec: unknown): KnownSpec | undefined {
  return typeof spec === "object" && spec !== null ? encoded.get(spec) : undefined;
}

/** Creates the shared specs of each kind that is validated by its spec only. */
export function createSoundSpecs(): ReadonlyMap<Resource, SharedSpecs> {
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
      this.#specs.clear();
      this.#characters = 0;
    }
    this.#characters += text.length;
    this.#specs.set(text, deepFreeze(spec));
    encoded.set(spec, { bytes: encodeUtf8(text), tail: "" });
  }
}
