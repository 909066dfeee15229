/**
 * Values that are a count or a percentage: `3`, `"25%"`. Values are not clamped; that is up to the
 * caller.
 * Source: apimachinery util/intstr GetScaledValueFromIntOrPercent (v1.36).
 */

/**
 * Resolves a number or percentage.
 * @param value a count, or text such as `25%`.
 * @param of.total the base of a percentage.
 * @param of.round rounding of fractions: maxSurge rounds up, maxUnavailable down.
 * @returns the count, or null for an invalid percentage.
 */
export function resolveShare(
  value: number | string,
  of: { readonly total: number; readonly round: "up" | "down" },
): number | null {
  if (typeof value === "number") return value;
  const match = /^(\d+)%$/.exec(value);
  if (match === null) return null;
  const exact = Number(match[1]) * of.total / 100;
  return of.round === "up" ? Math.ceil(exact) : Math.floor(exact);
}
