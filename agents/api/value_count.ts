/** PURE. The number of values in an object, on which the work of a write depends more than on bytes. */
import type { Json } from "./patch/outcome.ts";
import type { Resource } from "./resource.ts";

const MAX_VALUES = 50_000;
/** The kinds of which ordinary objects can have more. */
const MAX_VALUES_OF: Readonly<Record<string, number>> = {
  // A definition of 1 MB without descriptions has about 60,000.
  CustomResourceDefinition: 100_000,
  // Lists of address blocks. With 75,000 values in selectors, a node's plan takes over 0.5 s.
  NetworkPolicy: 60_000,
  // Ranges of ports, as for RTP; a port has five or six values.
  Service: 75_000,
};
/** One for each ten bytes that the store accepts. */
export const MAX_CUSTOM_VALUES = 160_000;
/** The work for a character of a string, in values. */
export const VALUES_PER_CHAR = 1 / 32;

/**
 * @param bytes size of the content's encoding, in which each value takes at least two
 * @returns why an object is too large, or null
 */
export function tooManyValues(
  { kind, custom }: Pick<Resource, "kind" | "custom">,
  content: Json,
  bytes: number,
): string | null {
  if (bytes <= 2 * MAX_VALUES) return null;
  const most = custom !== undefined ? MAX_CUSTOM_VALUES : MAX_VALUES_OF[kind] ?? MAX_VALUES;
  const count = countValues(content);
  if (count <= most) return null;
  return `the ${kind} has ${count} values (fields, items and entries), and the limit is ${most}`;
}

/**
 * Counts scalars, lists and maps, without the managed fields, which the server adds.
 * @param valuesPerChar additional weight of strings
 */
export function countValues(value: Json, valuesPerChar = 0): number {
  if (typeof value === "string") return 1 + value.length * valuesPerChar;
  if (typeof value !== "object" || value === null) return 1;
  let count = 1;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) count += countValues(value[i], valuesPerChar);
  } else {
    for (const name in value) {
      if (name !== "fieldsV1") count += countValues(value[name], valuesPerChar);
    }
  }
  return count;
}
