/**
 * PURE. Warnings about addresses that are valid but not written in their canonical form.
 * Source: apimachinery util/validation/ip.go, GetWarningsForIP and GetWarningsForCIDR (v1.36).
 */
import { type Address, firstOf, formatAddress, parseAddress, parseBlock } from "../../ip.ts";

const quoted = (text: string) => JSON.stringify(text);

export function addressWarnings(path: string, value: string): string[] {
  // An IPv4 address has one form.
  const address = value.includes(":") ? parseAddress(value) : null;
  if (address === null || address.family === 4) return [];
  const canonical = formatAddress(address);
  return canonical === value ? [] : [
    `${path}: IPv6 address ${quoted(value)} should be in RFC 5952 canonical format ` +
    `(${quoted(canonical)})`,
  ];
}

export function blockWarnings(path: string, value: string): string[] {
  const block = parseBlock(value);
  if (block === null) return [];
  const first = firstOf(block);
  if (first.bits === block.bits && block.family === 4) return [];
  const network = formatBlock(first, block.prefixLength);
  if (first.bits !== block.bits) {
    const single = formatBlock(block, block.family === 4 ? 32 : 128);
    return [
      `${path}: CIDR value ${quoted(value)} is ambiguous in this context ` +
      `(should be ${quoted(network)} or ${quoted(single)}?)`,
    ];
  }
  return network === value ? [] : [
    `${path}: IPv6 CIDR value ${quoted(value)} should be in RFC 5952 canonical format ` +
    `(${quoted(network)})`,
  ];
}

function formatBlock(address: Address, prefixLength: number): string {
  return `${formatAddress(address)}/${prefixLength}`;
}
