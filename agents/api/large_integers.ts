/**
 * Exact 64-bit integers in API objects. An integer is a `number` if JSON writes that number with the
 * same digits, and otherwise a `bigint`; so each has one form, and `===` compares it. The types
 * declare `number`: code that calculates with an int64 field that clients set calls `Number` first.
 * Source: sigs.k8s.io/json reads integers as int64, and as float64 if they don't fit.
 */
import type { Json } from "./patch/outcome.ts";

export type Integer = number | bigint;

/**
 * Lets `JSON.stringify` write bigints; it throws otherwise. The hook is global and runs before
 * replacers, so a program gets it only with its first large integer.
 */
function addJsonHook(): void {
  if ("toJSON" in BigInt.prototype) return;
  Object.defineProperty(BigInt.prototype, "toJSON", {
    value(this: bigint): unknown {
      return (JSON as unknown as { rawJSON(text: string): unknown }).rawJSON(String(this));
    },
    configurable: true,
    writable: true,
  });
}

/** The form of an integer in an object. One that exceeds int64 becomes the nearest number. */
export function exactInteger(value: bigint): Integer {
  const nearest = Number(value);
  if (BigInt.asIntN(64, value) !== value || String(nearest) === String(value)) return nearest;
  addJsonHook();
  return value;
}

/** @returns the integer that JSON writes for a value; null if that is not an int64 */
export function int64Of(value: Integer): bigint | null {
  if (typeof value === "number" && !(Number.isInteger(value) && Math.abs(value) < 2 ** 63)) {
    return null;
  }
  // The digits of a large number are those of its shortest text, not of its binary value.
  const integer = BigInt(Number.isSafeInteger(value) ? value : String(value));
  return BigInt.asIntN(64, integer) === integer ? integer : null;
}

/** `JSON.parse` with exact integers. Errors: throws SyntaxError. */
export function parseExactJson(text: string): Json {
  const value = JSON.parse(text);
  return mightHaveLargeInteger(text) ? withExactIntegers(value, text) : value;
}

const STRING_OR_LARGE_INTEGER = /"[^"\\]*(?:\\.[^"\\]*)*"|(?<![-+.\deE])-?\d{16,19}(?![.\deE])/g;

/**
 * Parses the text again with large integers in quotes, and takes their digits from there. A reviver
 * has the digits too, but is recursive, and takes more than a second for a body of small values.
 */
function withExactIntegers(value: Json, text: string): Json {
  const quoted = text.replace(STRING_OR_LARGE_INTEGER, (one) => one[0] === '"' ? one : `"${one}"`);
  if (quoted.length === text.length) return value;
  const root = [value];
  const pending: Json[] = [root, [JSON.parse(quoted)]];
  while (pending.length > 0) {
    const twin = pending.pop();
    const tree = pending.pop();
    for (const name of Array.isArray(tree) ? tree.keys() : Object.keys(tree)) {
      const member = tree[name];
      if (member === twin[name]) continue;
      if (typeof member === "number") tree[name] = exactInteger(BigInt(twin[name]));
      else pending.push(member, twin[name]);
    }
  }
  return root[0];
}

/** 2^53 has this many digits. */
const LEAST_DIGITS = 16;

/** Reads only every 16th character, since one of those is in each long run of digits. */
function mightHaveLargeInteger(text: string): boolean {
  for (let at = LEAST_DIGITS - 1; at < text.length; at += LEAST_DIGITS) {
    if (!isDigit(text.charCodeAt(at))) continue;
    let start = at;
    let end = at + 1;
    while (start > 0 && isDigit(text.charCodeAt(start - 1))) start--;
    while (end < text.length && isDigit(text.charCodeAt(end))) end++;
    if (end - start < LEAST_DIGITS) continue;
    // Most such runs are in strings: digests, and identifiers in quotes.
    if (/[-:,[\s]/.test(text[start - 1] ?? " ") && /[,\]}\s]/.test(text[end] ?? " ")) return true;
    at = end;
  }
  return false;
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

/** Seconds as a Go duration, in milliseconds: beyond 292 years it overflows, as in upstream. */
export function durationMillis(seconds: Integer): number {
  return Number(BigInt.asIntN(64, (int64Of(seconds) ?? 0n) * 1_000_000_000n) / 1_000_000n);
}
