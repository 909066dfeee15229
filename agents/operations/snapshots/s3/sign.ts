/**
 * PURE. Signs a request to an S3 service.
 * Source: "Authenticating Requests (AWS Signature Version 4)" of Amazon's S3 API reference.
 */
import { createHash, createHmac } from "node:crypto";
import type { Credentials } from "./credentials.ts";

const ALGORITHM = "AWS4-HMAC-SHA256";

export interface S3Request {
  readonly method: string;
  readonly url: URL;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | null;
}

/**
 * @param isoTime in the format of `Date.toISOString`
 * @returns all headers to send
 */
export function signRequest(
  { body, headers, method, url }: S3Request,
  { accessKeyId, secretAccessKey, sessionToken }: Credentials,
  { isoTime, region }: { readonly isoTime: string; readonly region: string },
): Readonly<Record<string, string>> {
  const time = isoTime.replace(/\.\d+/, "").replace(/[-:]/g, "");
  const day = time.slice(0, 8);
  const hash = sha256(body ?? "");
  const sent: Readonly<Record<string, string>> = {
    ...headers,
    "x-amz-content-sha256": hash,
    "x-amz-date": time,
    ...(sessionToken === undefined ? {} : { "x-amz-security-token": sessionToken }),
  };
  const signed = Object.entries({ ...sent, host: url.host }).sort(([a], [b]) => a < b ? -1 : 1);
  const names = signed.map(([name]) => name).join(";");
  const canonical = [
    method,
    url.pathname,
    canonicalQuery(url),
    ...signed.map(([name, value]) => `${name}:${value.trim()}`),
    "",
    names,
    hash,
  ].join("\n");
  const scope = [day, region, "s3", "aws4_request"];
  const key = scope.reduce<string | Uint8Array>(hmac, `AWS4${secretAccessKey}`);
  const text = [ALGORITHM, time, scope.join("/"), sha256(canonical)].join("\n");
  const signature = hmac(key, text).toHex();
  const credential = `${accessKeyId}/${scope.join("/")}`;
  const authorization = `${ALGORITHM} Credential=${credential}, SignedHeaders=${names}, ` +
    `Signature=${signature}`;
  return { ...sent, authorization };
}

/** Encodes everything except letters, digits and -._~ as %XX. */
export function encodeStrictly(text: string): string {
  const escape = (letter: string) => `%${letter.charCodeAt(0).toString(16).toUpperCase()}`;
  return encodeURIComponent(text).replace(/[!'()*]/g, escape);
}

function canonicalQuery({ searchParams }: URL): string {
  return [...searchParams].map(([name, value]) =>
    `${encodeStrictly(name)}=${encodeStrictly(value)}`
  )
    .sort().join("&");
}

function sha256(data: string | Uint8Array): string {
  return createHash("sha256").update(data).digest("hex");
}

function hmac(key: string | Uint8Array, text: string): Uint8Array {
  return new Uint8Array(createHmac("sha256", key).update(text).digest());
}
