/** PURE. Checks whether a status update changes anything. */

/**
 * True if `whole` already contains everything in `part`; lists of named items match by name or
 * type.
 */
export function isSubset(part: unknown, whole: unknown): boolean {
  if (Array.isArray(part)) {
    if (!Array.isArray(whole)) return false;
    return part.every((item, index) => {
      const twin = isKeyed(item)
        ? whole.find((one) => one?.type === item.type && one?.name === item.name)
        : whole[index];
      return isSubset(item, twin);
    });
  }
  if (typeof part !== "object" || part === null) return part === whole;
  if (typeof whole !== "object" || whole === null) return false;
  const theirs = whole as Record<string, unknown>;
  return Object.entries(part).every(([key, value]) =>
    value === undefined || isSubset(value, theirs[key])
  ) &&
    !hasStaleState(part, theirs);
}

function isKeyed(item: unknown): item is { type?: string; name?: string } {
  return typeof item === "object" && item !== null && ("type" in item || "name" in item);
}

/** A container's state changed from one type to another. */
function hasStaleState(part: object, whole: Record<string, unknown>): boolean {
  if (!("waiting" in part || "running" in part || "terminated" in part)) return false;
  return Object.keys(whole).some((key) => !(key in part));
}
