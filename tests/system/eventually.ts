import assert from "node:assert/strict";
import { untilPasses } from "../until.ts";

/** Three checks of the product's network every 5 s, for a busy machine. */
const LONGEST_MILLIS = 15_000;

/** Repeats a request until it has the expected result. Errors: rejects with the last other one. */
export async function eventually<T>(ask: () => Promise<T>, expected: T): Promise<void> {
  const check = async () => {
    const result = await ask();
    if (JSON.stringify(result) !== JSON.stringify(expected)) assert.deepEqual(result, expected);
  };
  await untilPasses(check, 200, LONGEST_MILLIS);
}
