import assert from "node:assert/strict";
import { untilPasses } from "../until.ts";

/** Repeats a request until it has the expected result. Errors: rejects with the last other one. */
export async function eventually<T>(ask: () => Promise<T>, expected: T): Promise<void> {
  const check = async () => {
    const result = await ask();
    if (JSON.stringify(result) !== JSON.stringify(expected)) assert.deepEqual(result, expected);
  };
  await untilPasses(check, 200);
}
