/** Tests of the shares that users get of the memory for bodies and responses. */
import assert from "node:assert/strict";
import { Limits } from "../../runtime/limits.ts";
import { Budget, Holding } from "./budget.ts";

const MIB = 2 ** 20;

function open() {
  const limits = new Limits({ clock: { nowMillis: () => 0 }, log: () => {} });
  const budget = new Budget(100 * MIB, limits);
  const holdings: Holding[] = [];
  /** @returns the MiB that the user got before the first rejection */
  const fill = (name: string, bytes: number) => {
    for (let count = 0;; count++) {
      const holding = new Holding(budget, { name });
      if (holding.hold(bytes, "request-bodies") !== null) return count * bytes / MIB;
      holdings.push(holding);
    }
  };
  return { budget, fill, holdings, limits };
}

Deno.test("budget: each user gets half of the rest, and everything is returned", () => {
  const { fill, holdings } = open();
  assert.deepEqual(["a", "b", "c"].map((name) => fill(name, MIB)), [50, 25, 12]);
  for (const holding of [...holdings, ...holdings]) holding.release();
  assert.equal(fill("a", MIB), 50);
});

Deno.test("budget: small requests work when large ones are rejected, also with many users", () => {
  const { fill } = open();
  fill("a", MIB);
  assert.equal(fill("a", 64 * 1024), 25);
  for (let i = 0; i < 40; i++) fill(`user-${i}`, 64 * 1024);
  assert.equal(fill("last", 64 * 1024), 1);
});

Deno.test("budget: one response can exceed the budget, but only one", () => {
  const { fill } = open();
  assert.deepEqual([fill("a", 200 * MIB), fill("b", 200 * MIB)], [200, 0]);
});

Deno.test("budget: a rejection is a 429 that names the user, and is reported", () => {
  const { budget, fill, limits } = open();
  fill("a", MIB);
  const { code, message, status } = new Holding(budget, { name: "a" }).hold(MIB, "request-bodies")!;
  assert.deepEqual([code, status.details?.retryAfterSeconds], [429, 1]);
  assert.match(
    message,
    /request bodies in progress: user "a" holds 50 MiB, all users 50 MiB of 100/,
  );
  assert.deepEqual(limits.reached().map(({ limit }) => limit), ["request-bodies"]);
});
