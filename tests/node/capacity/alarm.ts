/** Fills a store beyond its quota. */
import assert from "node:assert/strict";
import type { Store } from "../../../store/mod.ts";

export const MEGABYTE = new Uint8Array(1_000_000);
export const encode = (text: string) => new TextEncoder().encode(text);
export const OWN_KEYS = {
  kind: "deleteRange",
  key: encode("own/"),
  rangeEnd: encode("own0"),
} as const;

/** Writes keys outside of the API until the store raises NOSPACE. */
export async function raiseAlarm(store: Store): Promise<void> {
  for (let i = 0; i < 500; i++) {
    const { kind } = await store.put({ kind: "put", key: encode(`own/${i}`), value: MEGABYTE });
    if (kind === "noSpace") return;
  }
  assert.fail("the store has accepted 500 MB");
}
