/** PURE. Parses ranges of IP addresses. */
import { firstOf, parseAddress, parseBlock } from "../../api/ip.ts";

/** First and last address, both of the same family. */
export interface AddressRange {
  readonly family: 4 | 6;
  readonly first: bigint;
  readonly last: bigint;
}

/** @param text `10.0.0.10-10.0.0.20`, `10.0.0.0/28` or one address. @returns null for others */
export function parseAddressRange(text: string): AddressRange | null {
  const block = parseBlock(text);
  if (block !== null) {
    const first = firstOf(block).bits;
    const size = 1n << BigInt((block.family === 4 ? 32 : 128) - block.prefixLength);
    return { family: block.family, first, last: first + size - 1n };
  }
  const [from, to = from, ...more] = text.split("-").map((one) => parseAddress(one.trim()));
  if (!from || !to || more.length > 0 || from.family !== to.family || from.bits > to.bits) {
    return null;
  }
  return { family: from.family, first: from.bits, last: to.bits };
}
