/** Tests of the web UI's files: small, complete, and built from the current sources. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { ASSETS, BUNDLES, bundleUi } from "./build.ts";
import { uiFile } from "../../apiserver/http/ui_files.ts";

const MAX_BYTES = 300_000;

Deno.test("a browser receives less than 300 kB, and each file that the page names", async () => {
  const page = await uiFile("")!;
  const html = brotliDecompressSync(page.bytes).toString();
  const names = [...html.matchAll(/(?:src|href)="([^"]+)"/g)].map(([, name]) => name);
  assert.equal(names.length, 3);
  const files = await Promise.all(
    [...names, "scheduler.js", "terminal.js", "terminal.css"].map((name) => uiFile(name)!),
  );
  const size = [page, ...files].reduce((sum, { bytes }) => sum + bytes.length, 0);
  assert.ok(size < MAX_BYTES, `${size} bytes`);
  assert.equal(uiFile("../files.ts"), null);
});

Deno.test("the bundles are built from the current sources: deno run -A agents/addons/ui/build.ts", async () => {
  const directory = await Deno.makeTempDir();
  await bundleUi(directory);
  for (const name of [...Object.keys(BUNDLES), "terminal.css"]) {
    const [built, committed] = await Promise.all(
      [directory, ASSETS].map((place) => Deno.readTextFile(join(place, name))),
    );
    assert.ok(built === committed, `${name}: run deno run -A agents/addons/ui/build.ts`);
  }
  await Deno.remove(directory, { recursive: true });
});
