import assert from "node:assert/strict";

/** Three checks of the product's network every 5 s, for a busy machine. */
const LONGEST_MILLIS = 15_000;

/** Repeats a request until it has the expected result. Errors: rejects with the last other one. */
export async function eventually<T>(ask: () => Promise<T>, expected: T): Promise<void> {
  const deadline = Date.now() + LONGEST_MILLIS;
  for (;;) {
    const response = await ask();
    if (JSON.stringify(response) === JSON.stringify(expected)) return;
    if (Date.now() > deadline) return assert.deepEqual(response, expected);
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}
