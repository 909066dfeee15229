/** Tests of the passphrase that a cluster generates for its snapshots. */
import assert from "node:assert/strict";
import { passphraseFile, passphraseFor } from "./passphrase.ts";

Deno.test("a passphrase is generated once, and never replaces an unreadable one", async () => {
  const directory = await Deno.makeTempDir();
  const first = await passphraseFor(directory, null);
  assert.equal((await passphraseFor(directory, null)).text, first.text);
  const path = passphraseFile(directory);
  await Deno.remove(path);
  // Simulates a failing disk: the file exists, but can't be opened.
  await Deno.symlink(path, path);
  await assert.rejects(passphraseFor(directory, null));
  assert((await Deno.lstat(path)).isSymlink);
  await Deno.remove(directory, { recursive: true });
});
