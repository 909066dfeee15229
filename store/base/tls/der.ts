/** PURE. The values of DER: a tag, a length and the content. Source: X.690. */

export const [BOOLEAN, INTEGER, BIT_STRING, OCTET_STRING, OID] = [0x01, 0x02, 0x03, 0x04, 0x06];
export const [SEQUENCE, SET] = [0x30, 0x31];

/** Encodes one value. */
export function der(tag: number, ...parts: readonly Iterable<number>[]): Uint8Array {
  const content = parts.flatMap((part) => [...part]);
  const size: number[] = [];
  for (let rest = content.length; rest > 0; rest >>= 8) size.unshift(rest & 0xff);
  const length = content.length < 0x80 ? [content.length] : [0x80 + size.length, ...size];
  return Uint8Array.from([tag, ...length, ...content]);
}

/** The bytes of a value after its tag and length. */
export function contentOf(value: Uint8Array): Uint8Array {
  return value.subarray(startOf(value));
}

/** @param value a sequence or another constructed value, which a parser has already accepted */
export function membersOf(value: Uint8Array): Uint8Array[] {
  const members: Uint8Array[] = [];
  for (let rest = contentOf(value); rest.length > 0;) {
    const start = startOf(rest);
    const size = start === 2 ? rest.subarray(1, 2) : rest.subarray(2, start);
    const end = start + size.reduce((sum, byte) => sum * 256 + byte, 0);
    members.push(rest.subarray(0, end));
    rest = rest.subarray(end);
  }
  return members;
}

function startOf(value: Uint8Array): number {
  return 2 + (value[1] >= 0x80 ? value[1] - 0x80 : 0);
}
