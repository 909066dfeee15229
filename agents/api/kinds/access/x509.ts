/**
 * Reads the few parts of certificates and PKCS#10 requests that validation needs. It verifies no
 * signature.
 * Source: RFC 7468 (PEM), X.690 (DER), RFC 5280 (certificates), RFC 2986 (requests).
 */
import { parseTime } from "../../time.ts";

export interface PemBlock {
  readonly type: string;
  readonly hasHeaders: boolean;
  /** One character per byte, as all DER in this file. */
  readonly der: string;
}

export interface Certificate {
  /** SubjectPublicKeyInfo. */
  readonly publicKey: string;
  readonly isCa: boolean;
  readonly notBeforeMillis: number;
  readonly notAfterMillis: number;
  readonly dnsNames: readonly string[];
  readonly emailAddresses: readonly string[];
}

export type KeyAlgorithm =
  | { readonly kind: "Ed25519" | "unknown" }
  | { readonly kind: "ECDSA"; readonly curve: string }
  | { readonly kind: "RSA"; readonly bits: number };

interface Element {
  readonly tag: number;
  readonly content: string;
  /** With tag and length. */
  readonly whole: string;
}

const [BOOLEAN, BIT_STRING, OID, UTC_TIME, SEQUENCE] = [0x01, 0x03, 0x06, 0x17, 0x30];
const [VERSION, EXTENSIONS, EMAIL_ADDRESS, DNS_NAME] = [0xa0, 0xa3, 0x81, 0x82];

// Object identifiers, as the hexadecimal digits of their DER.
const BASIC_CONSTRAINTS = "551d13";
const ALTERNATIVE_NAMES = "551d11";
const RSA = "2a864886f70d010101";
const ECDSA = "2a8648ce3d0201";
const ED25519 = "2b6570";
const CURVES: ReadonlyMap<string, string> = new Map([
  ["2b81040021", "P-224"],
  ["2a8648ce3d030107", "P-256"],
  ["2b81040022", "P-384"],
  ["2b81040023", "P-521"],
]);

/** @returns one character per byte; "" for text that is not base64. */
export function decodeBase64(base64: string | undefined): string {
  try {
    return atob(base64 ?? "");
  } catch {
    return "";
  }
}

/** The well-formed blocks of a text; as in Go, other text and broken blocks are skipped. */
export function readPemBlocks(text: string): PemBlock[] {
  const blocks: PemBlock[] = [];
  let open: { readonly type: string; readonly lines: string[] } | null = null;
  for (const line of text.split("\n").map((line) => line.trimEnd())) {
    if (line.startsWith("-----BEGIN ") && line.endsWith("-----")) {
      open = { type: line.slice("-----BEGIN ".length, -"-----".length), lines: [] };
    } else if (open !== null && line === `-----END ${open.type}-----`) {
      const data = open.lines.filter((line) => !line.includes(":"));
      const der = decodeBase64(data.join(""));
      const hasHeaders = data.length < open.lines.length;
      if (der !== "" || data.join("") === "") blocks.push({ type: open.type, hasHeaders, der });
      open = null;
    } else open?.lines.push(line);
  }
  return blocks;
}

/** @returns the elements that follow each other; none if the bytes are not DER. */
function readElements(der = ""): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < der.length;) {
    const first = der.charCodeAt(at + 1);
    const start = at + 2 + (first > 0x80 ? first - 0x80 : 0);
    let length = first < 0x80 ? first : 0;
    for (let i = at + 2; i < start; i++) length = length * 256 + der.charCodeAt(i);
    const end = start + length;
    // A missing byte makes the end NaN.
    if (first === 0x80 || !(end <= der.length)) return [];
    const [content, whole] = [der.slice(start, end), der.slice(at, end)];
    elements.push({ tag: der.charCodeAt(at), content, whole });
    at = end;
  }
  return elements;
}

/** The members of bytes that are exactly one sequence. */
function membersOf(der: string | undefined): Element[] {
  const [only, ...others] = readElements(der);
  return only?.tag === SEQUENCE && others.length === 0 ? readElements(only.content) : [];
}

function identifierOf(element: Element | undefined): string {
  if (element?.tag !== OID) return "";
  return [...element.content].map((byte) => byte.charCodeAt(0).toString(16).padStart(2, "0"))
    .join("");
}

/** The members of the signed part of a certificate or request. */
function signedMembers(der: string): Element[] {
  const [signed, algorithm, signature, ...others] = membersOf(der);
  const isSigned = algorithm?.tag === SEQUENCE && signature?.tag === BIT_STRING;
  return isSigned && others.length === 0 ? membersOf(signed.whole) : [];
}

function isPublicKey(element: Element | undefined): element is Element {
  const [algorithm, key] = membersOf(element?.whole);
  return algorithm?.tag === SEQUENCE && key?.tag === BIT_STRING;
}

function millisOf(element: Element | undefined): number | null {
  if (element === undefined) return null;
  const century = element.tag !== UTC_TIME ? "" : element.content < "50" ? "20" : "19";
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/.exec(century + element.content);
  if (parts === null) return null;
  const instant = parseTime(`${parts.slice(1, 4).join("-")}T${parts.slice(4).join(":")}Z`);
  return instant === null ? null : instant.seconds * 1000;
}

/** @returns null for bytes that are not an X.509 certificate. */
export function readCertificate(der: string): Certificate | null {
  const members = signedMembers(der);
  const [, , , validity, , publicKey] = members.slice(members[0]?.tag === VERSION ? 1 : 0);
  const [notBefore, notAfter] = membersOf(validity?.whole);
  const [notBeforeMillis, notAfterMillis] = [millisOf(notBefore), millisOf(notAfter)];
  if (notBeforeMillis === null || notAfterMillis === null || !isPublicKey(publicKey)) return null;
  const extensions = membersOf(members.find(({ tag }) => tag === EXTENSIONS)?.content)
    .map(({ whole }) => membersOf(whole));
  const extension = (identifier: string) =>
    membersOf(extensions.find(([id]) => identifierOf(id) === identifier)?.at(-1)?.content);
  const names = (wanted: number) =>
    extension(ALTERNATIVE_NAMES).filter(({ tag }) => tag === wanted).map(({ content }) => content);
  const [flag] = extension(BASIC_CONSTRAINTS);
  return {
    publicKey: publicKey.whole,
    isCa: flag?.tag === BOOLEAN && flag.content === "\xff",
    notBeforeMillis,
    notAfterMillis,
    dnsNames: names(DNS_NAME),
    emailAddresses: names(EMAIL_ADDRESS),
  };
}

/** @returns the SubjectPublicKeyInfo; null for bytes that are not a PKCS#10 request. */
export function readRequestedKey(der: string): string | null {
  const [, , publicKey] = signedMembers(der);
  return isPublicKey(publicKey) ? publicKey.whole : null;
}

/** @param publicKey SubjectPublicKeyInfo. */
export function algorithmOf(publicKey: string): KeyAlgorithm {
  const [algorithm, key] = membersOf(publicKey);
  const [identifier, parameters] = membersOf(algorithm?.whole).map(identifierOf);
  if (identifier === ED25519) return { kind: "Ed25519" };
  if (identifier === ECDSA) return { kind: "ECDSA", curve: CURVES.get(parameters) ?? "unknown" };
  // A bit string starts with its number of unused bits.
  const modulus = membersOf(key?.content.slice(1))[0]?.content;
  if (identifier !== RSA || modulus === undefined) return { kind: "unknown" };
  return { kind: "RSA", bits: 8 * (modulus.length - (modulus.startsWith("\0") ? 1 : 0)) };
}
