/**
 * Checks the names of a server's certificate. The common name does not count.
 * Source: RFC 6125, RFC 5280 section 4.2.1.10; the rules of Go's crypto/x509.
 */
import { isIP } from "node:net";
import { type CertificateFields, isSame } from "./certificate_fields.ts";
import { contentOf, membersOf } from "./der.ts";

const [ALTERNATIVE_NAMES, NAME_CONSTRAINTS] = ["551d11", "551d1e"];
const [DNS_NAME, URI, IP_ADDRESS] = [0x82, 0x86, 0x87];
const [PERMITTED, EXCLUDED] = [0xa0, 0xa1];

/** A certificate must have one of these. */
export interface ServerNames {
  /** DNS names and IP addresses. */
  readonly hostnames: readonly string[];
  readonly uris: readonly string[];
}

/**
 * @param issuers the CAs whose name constraints apply
 * @returns null if the certificate is valid for one of the names
 * Errors: throws if an extension can't be read.
 */
export function nameProblem(
  leaf: CertificateFields,
  issuers: readonly CertificateFields[],
  { hostnames, uris }: ServerNames,
): string | null {
  const extension = leaf.extensions.get(ALTERNATIVE_NAMES);
  const names = extension === undefined ? [] : membersOf(extension.value);
  if (names.some((name) => name[0] === URI && uris.includes(textOf(name)))) return null;
  const found = hostnames.filter((host) => names.some((name) => isNameOf(name, host)));
  if (found.some((host) => issuers.every((issuer) => isPermitted(issuer, host)))) return null;
  if (found.length > 0) return `the name constraints of its CA do not permit ${found[0]}`;
  const wanted = [...hostnames, ...uris].join(" or ");
  const shown = names.filter(([tag]) => [DNS_NAME, URI, IP_ADDRESS].includes(tag)).map(formatName);
  return shown.length === 0
    ? `it has no subject alternative names; issue it again with one for ${wanted}`
    : `it is valid for ${shown.join(", ").slice(0, 1024)}, not ${wanted}`;
}

function isNameOf(name: Uint8Array, host: string): boolean {
  if (isIP(host) !== 0) return name[0] === IP_ADDRESS && isSame(contentOf(name), bytesOf(host));
  if (name[0] !== DNS_NAME) return false;
  const [pattern, wanted] = [textOf(name).toLowerCase(), normalized(host)];
  return pattern === wanted || pattern === wanted.replace(/^[^.]+\./, "*.");
}

function isPermitted({ extensions }: CertificateFields, host: string): boolean {
  const constraints = extensions.get(NAME_CONSTRAINTS);
  if (constraints === undefined) return true;
  const kind = isIP(host) === 0 ? DNS_NAME : IP_ADDRESS;
  const [permitted, excluded] = [PERMITTED, EXCLUDED].map((wanted) =>
    membersOf(constraints.value).filter(([tag]) => tag === wanted).flatMap(membersOf)
      .map((subtree) => membersOf(subtree)[0]).filter(([tag]) => tag === kind)
  );
  const contains = (base: Uint8Array) => isInSubtree(base, host);
  return !excluded.some(contains) && (permitted.length === 0 || permitted.some(contains));
}

/** @param base a domain, or an address followed by its mask */
function isInSubtree(base: Uint8Array, host: string): boolean {
  if (base[0] === DNS_NAME) {
    const [domain, name] = [textOf(base).toLowerCase(), normalized(host)];
    return name === domain || name.endsWith(/^(\.|$)/.test(domain) ? domain : `.${domain}`);
  }
  const [range, address] = [contentOf(base), bytesOf(host)];
  return range.length === 2 * address.length &&
    address.every((byte, at) => ((byte ^ range[at]) & range[address.length + at]) === 0);
}

function normalized(host: string): string {
  return host.toLowerCase().replace(/\.$/, "");
}

function bytesOf(address: string): Uint8Array {
  if (isIP(address) === 4) return Uint8Array.from(address.split("."), Number);
  const canonical = new URL(`http://[${address.replace(/%.*/, "")}]`).hostname.slice(1, -1);
  const [head, tail = []] = canonical.split("::").map((part) => part.split(":").filter(Boolean));
  const groups = [...head, ...Array(8 - head.length - tail.length).fill(""), ...tail];
  return Uint8Array.fromHex(groups.map((group) => group.padStart(4, "0")).join(""));
}

function formatName(name: Uint8Array): string {
  if (name[0] !== IP_ADDRESS) return textOf(name);
  const bytes = contentOf(name);
  return bytes.length === 4 ? bytes.join(".") : bytes.toHex().replace(/.{4}(?=.)/g, "$&:");
}

/** Other characters than printable ASCII match no host, and do not reach logs. */
function textOf(name: Uint8Array): string {
  return new TextDecoder("latin1").decode(contentOf(name)).replace(/[^ -~]/g, "\ufffd");
}
