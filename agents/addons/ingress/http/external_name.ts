/**
 * Resolves ExternalName Services. Rejects loopback and link-local addresses, so that the author of
 * a Service can't reach local listeners or a cloud's metadata service.
 */
import { lookup } from "node:dns/promises";
import { contains, parseAddress, parseBlock } from "../../../api/ip.ts";

const FORBIDDEN = [
  ...["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16"],
  ...["::/127", "::ffff:0:0/96", "fe80::/10"],
].map((block) => parseBlock(block)!);

/** Errors: rejects if the name has no address, or only forbidden ones. */
export async function resolveExternal(name: string): Promise<string> {
  const found = parseAddress(name) === null
    ? (await lookup(name, { all: true })).map(({ address }) => address)
    : [name];
  const allowed = found.find(isAllowed);
  if (allowed !== undefined) return allowed;
  throw new Error(`${name} has the address ${found[0]}, which ExternalName services can't have`);
}

/** @param text an IP address */
export function isAllowed(text: string): boolean {
  const address = parseAddress(text);
  return address !== null && !FORBIDDEN.some((block) => contains(block, address));
}
