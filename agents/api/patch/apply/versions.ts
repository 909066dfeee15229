/**
 * A manager's fields have the names of the API version that it wrote, so objects are converted to
 * that version before they are compared with its fields. A conversion can need a webhook: the
 * functions yield what they need, and their caller converts it.
 * Source: structured-merge-diff's merge.Updater (v6).
 */
import type { Json } from "../outcome.ts";
import type { Shape } from "./shape.ts";
import { compareValues, type Comparison } from "./walk.ts";

export interface ConversionRequest {
  /** Never changed afterwards. */
  readonly objects: readonly Json[];
  readonly apiVersion: string;
}

/**
 * A computation that is resumed with the converted objects of each request. It yields nothing between
 * two passes over the object, where its caller can let other requests run.
 */
export type Converting<Result> = Generator<ConversionRequest | undefined, Result, readonly Json[]>;

/**
 * The shapes of the managers' versions other than the request's. The fields of a version that no
 * longer exists are read as those of the request's version.
 */
export type OtherVersions = ReadonlyMap<string, Shape>;

export const NO_VERSIONS: OtherVersions = new Map();

/** The differences between two objects, by API version. Errors: throws BadValue. */
export function* compareInVersions(
  versions: OtherVersions,
  before: Json,
  after: Json,
): Converting<ReadonlyMap<string, Comparison>> {
  const changes = new Map<string, Comparison>();
  for (const [apiVersion, shape] of versions) {
    const [old, next] = yield { objects: [before, after], apiVersion };
    changes.set(apiVersion, compareValues(shape, old, next));
  }
  return changes;
}
