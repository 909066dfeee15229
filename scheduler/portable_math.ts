/**
 * `exp` and `log` from the operations that IEEE 754 rounds exactly. ECMAScript leaves the last bits
 * of `Math.exp` and `Math.log` to the engine, and decisions must be equal on all engines.
 */

/** The relative error is below 1e-13 for |x| <= 64. */
export function exp(x: number): number {
  let halvings = 0;
  for (; Math.abs(x) > 0.25 && halvings < 64; halvings++) x /= 2;
  let sum = 1;
  for (let term = 12; term > 0; term--) sum = 1 + sum * x / term;
  for (; halvings > 0; halvings--) sum *= sum;
  return sum;
}

/** @param x finite, at least 1 */
export function log(x: number): number {
  let halvings = 0;
  for (; x > Math.SQRT2; halvings++) x /= 2;
  const ratio = (x - 1) / (x + 1);
  let sum = 0;
  for (let term = 23; term > 0; term -= 2) sum = 1 / term + sum * ratio * ratio;
  return halvings * Math.LN2 + 2 * ratio * sum;
}
