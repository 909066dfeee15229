/** JSON with the store's 64-bit IDs as hexadecimal strings. */

/** Reads the member itself, because a `toJSON` of bigints runs before a replacer. */
function replaceId(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const member = this[name];
  return typeof member === "bigint" ? member.toString(16) : value;
}

export function hexJson(value: unknown): string {
  return JSON.stringify(value, replaceId);
}
