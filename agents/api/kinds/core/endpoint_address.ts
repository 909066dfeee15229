/**
 * Validation of endpoint addresses that users write: loopback and link-local ones would reach the
 * nodes themselves.
 * Source: ValidateEndpointIP (v1.36).
 */
import { checkAddress, contains, parseAddress, parseBlock } from "../../ip.ts";
import type { Problems } from "../problems.ts";

const REFUSED: readonly (readonly [blocks: readonly string[], detail: string])[] = [
  [["127.0.0.0/8", "::1/128"], "may not be in the loopback range (127.0.0.0/8, ::1/128)"],
  [
    ["169.254.0.0/16", "fe80::/10"],
    "may not be in the link-local range (169.254.0.0/16, fe80::/10)",
  ],
  [
    ["224.0.0.0/24", "ff02::/16"],
    "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)",
  ],
];

const BLOCKS = REFUSED.flatMap(([blocks, detail]) =>
  blocks.map((text) => ({ block: parseBlock(text)!, detail }))
);

/** Validates the address of an endpoint, or an external IP of a service. */
export function validateEndpointAddress(problems: Problems, path: string, text: string): void {
  const faults = checkAddress(text);
  for (const detail of faults) problems.invalid(path, text, detail);
  const address = parseAddress(text);
  if (faults.length > 0 || address === null) return;
  if (address.bits === 0n) problems.invalid(path, text, `may not be unspecified (${text})`);
  for (const { block, detail } of BLOCKS) {
    if (contains(block, address)) problems.invalid(path, text, detail);
  }
}
