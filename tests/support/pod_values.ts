/** Keys and values like those of pods, which a test can compute again to check a read. */
import type { TxnRequest } from "../../store/mvcc/types.ts";

const encoder = new TextEncoder();
const NOISE = Uint8Array.from({ length: 90_000 }, (_, i) => Math.imul(i * i, 0x9e3779b1) >>> 24);

export const ALL_PODS = {
  kind: "range",
  key: encoder.encode("pods/"),
  rangeEnd: encoder.encode("pods0"),
} as const;

export function podKey(pod: number): Uint8Array {
  return encoder.encode(`pods/${String(pod).padStart(7, "0")}`);
}

/** Versions differ in a few bytes. @param length 100 to 20,000 */
export function podValue(pod: number, version: number, length: number): Uint8Array {
  const start = pod * 131 % 70_000;
  const value = NOISE.slice(start, start + length);
  encoder.encodeInto(`${pod}/${version}`, value.subarray(60));
  return value;
}

/** @param revision of the pod; 0 creates it */
export function podUpdate(pod: number, revision: number, value: Uint8Array): TxnRequest {
  const key = podKey(pod);
  return {
    kind: "txn",
    compare: [{ key, target: "mod", result: "equal", value: revision }],
    success: [{ kind: "put", key, value }],
    failure: [{ kind: "range", key }],
  };
}
