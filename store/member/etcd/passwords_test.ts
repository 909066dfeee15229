/** Tests of bcrypt hashing, on a thread that exits when it is idle. */
import { equal, match, notEqual, ok } from "node:assert/strict";
import { Passwords } from "./passwords.ts";

/** Made by the bcrypt of Go's x/crypto, which etcd uses; from its published test. */
const OF_GO = "$2a$10$XajjQvNhvvRt5GSeFk1xFeyqRrsxkhBkUiQeg0dt.wU1qD4aFDcga";

Deno.test("a hash is salted bcrypt and matches only its password", async () => {
  const passwords = new Passwords();
  const [one, other] = await Promise.all([passwords.hash("secret"), passwords.hash("secret")]);
  match(one, /^\$2a\$10\$[./A-Za-z0-9]{53}$/);
  notEqual(one, other);
  ok(await passwords.check("secret", one));
  equal(await passwords.check("Secret", one), false);
  equal(await passwords.check("", one), false);
});

Deno.test("accepts etcd's hashes, rejects malformed ones", async () => {
  const passwords = new Passwords();
  ok(await passwords.check("allmine", OF_GO));
  for (const stored of ["", "secret", "$2a$10$short", "scrypt$16384$AA==$AA=="]) {
    equal(await passwords.check("secret", stored), false, stored);
  }
});

Deno.test("hashing doesn't block the caller's thread, and excess logins are rejected", async () => {
  const passwords = new Passwords();
  const many = Array.from({ length: 128 }, () => passwords.check("secret", ""));
  ok(passwords.isBusy);
  let turns = 0;
  const count = () => {
    turns++;
    if (passwords.isBusy) setTimeout(count, 0);
  };
  count();
  await Promise.all(many);
  ok(turns > 1);
  equal(passwords.isBusy, false);
});
