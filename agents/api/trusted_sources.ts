/** PURE. The addresses from which machines can use the pod network, Services and DNS. */
import { type Block, firstOf, formatAddress, parseAddress, parseBlock } from "./ip.ts";
import type { KubeObject } from "./meta.ts";

/**
 * Of any Node: further addresses and ranges that the whole cluster treats as those of a node, separated
 * by commas.
 */
export const TRUSTED_SOURCES_ANNOTATION = "balsa.dev/trusted-sources";

/** @returns the node's addresses, and the valid entries of its annotation */
export function sourcesOf(node: KubeObject): readonly Block[] {
  const addresses: readonly { readonly address?: string }[] = node.status?.addresses ?? [];
  return [...addresses.map(({ address = "" }) => address), ...entriesOf(node)]
    .flatMap((text) => parseSource(text) ?? []);
}

export function invalidSourcesOf(node: KubeObject): readonly string[] {
  return entriesOf(node).filter((text) => parseSource(text) === null);
}

/** An address is a range of one. @returns null for other text */
export function parseSource(text: string): Block | null {
  const address = parseAddress(text);
  if (address === null) return parseBlock(text);
  return { ...address, prefixLength: address.family === 4 ? 32 : 128 };
}

/** The same text for all spellings of a range. */
export function formatSource(block: Block): string {
  return `${formatAddress(firstOf(block))}/${block.prefixLength}`;
}

function entriesOf({ metadata }: KubeObject): readonly string[] {
  return metadata.annotations?.[TRUSTED_SOURCES_ANNOTATION]?.match(/[^\s,]+/g) ?? [];
}
