/**
 * PURE. Checks whether a client's address is private.
 * Source: RFC 1918, 3927, 4193, 4291, 6598.
 */
import { parseAddress } from "../../../api/ip.ts";

/**
 * Loopback and private networks. A source address from the internet can be forged to attack its
 * owner.
 */
export function isNear(address: string): boolean {
  // The usual clients need no parsing.
  if (address.startsWith("10.") || address.startsWith("127.")) return true;
  const parsed = parseAddress(address.replace(/%.*$/, ""));
  if (parsed === null) return false;
  const mapped = parsed.family === 6 && parsed.bits >> 32n === 0xffffn;
  if (parsed.family === 6 && !mapped) {
    // ::1, fc00::/7, fe80::/10
    return parsed.bits === 1n || parsed.bits >> 121n === 0x7en || parsed.bits >> 118n === 0x3fan;
  }
  const bits = parsed.bits & 0xffff_ffffn;
  return bits >> 24n === 127n || bits >> 24n === 10n || bits >> 20n === 0xac1n ||
    bits >> 16n === 0xc0a8n || bits >> 16n === 0xa9fen || bits >> 22n === 0x191n;
}
