import assert from "node:assert/strict";
import { hashSync } from "bcryptjs";
import { MAX_WAITING, Passwords } from "./passwords.ts";
import { planBasicAuth } from "./plan/basic_auth.ts";

Deno.test("passwords wait in a bounded queue per route, and equal ones are checked once", async () => {
  const passwords = new Passwords(assert.fail);
  const auth = { realm: "", users: new Map([["ann", hashSync("right", 10)]]) };
  const check = (password: string, owner = "flooded") =>
    passwords.check(auth, `Basic ${btoa(`ann:${password}`)}`, owner);
  try {
    const flood = Array.from({ length: MAX_WAITING }, (_, i) => check(`wrong ${i}`));
    flood.push(...Array.from({ length: 20 }, () => check("wrong 0")));
    assert.equal(check("one more"), "unchecked");
    assert.equal(await check("right", "other"), "right");
    assert(check(`wrong ${MAX_WAITING - 1}`) instanceof Promise, "the other route had its turn");
    assert.deepEqual(new Set(await Promise.all(flood)), new Set(["wrong"]));
    assert.deepEqual([check("right"), check("wrong 0")], ["right", "wrong"]);
    assert.equal(await check("one more"), "wrong");
  } finally {
    passwords.close();
  }
});

Deno.test("other work runs between the requests that have waited for one password", async () => {
  const passwords = new Passwords(assert.fail);
  passwords.keepThread(true);
  const auth = { realm: "", users: new Map([["ann", hashSync("right", 4)]]) };
  let count = 0;
  const requests = Array.from({ length: 200 }, async () => {
    assert.equal(await passwords.check(auth, `Basic ${btoa("ann:old")}`, "shop"), "wrong");
    count++;
  });
  await requests[0];
  const early = await new Promise<number>((resolve) => setTimeout(() => resolve(count)));
  await Promise.all(requests).finally(() => passwords.close());
  assert(early < 50, `${early} requests`);
});

Deno.test("a bcrypt cost that htpasswd can't write is rejected", () => {
  const plan = (cost: number) =>
    planBasicAuth(
      { metadata: {}, data: { ann: btoa(`$2y$${cost}$a`) } },
      { realm: "", isMap: true },
    );
  assert.deepEqual([17, 18].map((cost) => "problem" in plan(cost)), [false, true]);
});

Deno.test("hundreds of users with cheap hashes can log in at the same time", async () => {
  const passwords = new Passwords(assert.fail);
  const names = Array.from({ length: 200 }, (_, i) => `user${i}`);
  const auth = { realm: "", users: new Map(names.map((name) => [name, hashSync(name, 4)])) };
  const verdicts = await Promise.all(
    names.map((name) => passwords.check(auth, `Basic ${btoa(`${name}:${name}`)}`, "shop")),
  ).finally(() => passwords.close());
  assert.deepEqual(new Set(verdicts), new Set(["right"]));
});
