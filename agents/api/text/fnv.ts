/** PURE. The 32-bit FNV-1a hash. Names of objects and hardware addresses depend on its values. */

/** Hashes the low byte of each code unit, and its high byte unless that is 0. */
export function fnv1a(text: string, start: number = 0x811c9dc5): number {
  let hash = start;
  for (let index = 0; index < text.length; index++) {
    const unit = text.charCodeAt(index);
    hash = Math.imul(hash ^ (unit & 0xff), 0x01000193);
    if (unit > 0xff) hash = Math.imul(hash ^ (unit >> 8), 0x01000193);
  }
  return hash >>> 0;
}
