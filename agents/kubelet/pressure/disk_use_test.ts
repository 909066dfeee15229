/** Tests of the measurement of directories, with few files and with many. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { temporaryDirectory } from "../../package/files.ts";
import { diskUse } from "./disk_use.ts";

const FILE_BYTES = 256 * 1024;

for (const links of [3, 40]) {
  Deno.test(`a file with ${links} more hard links counts once, and the target of a symbolic link not at all`, async () => {
    using directory = temporaryDirectory();
    const at = (name: string) => join(directory.path, name);
    for (const name of ["volume", "outside"]) {
      await Deno.mkdir(at(name));
      const bytes = new Uint8Array(FILE_BYTES).map(() => Math.random() * 256);
      await Deno.writeFile(at(`${name}/file`), bytes);
    }
    for (let i = 0; i < links; i++) await Deno.link(at("volume/file"), at(`volume/link${i}`));
    await Deno.symlink(at("outside"), at("volume/symbolic"));
    assert.equal(Math.round(await diskUse(at("volume")) / FILE_BYTES), 1);
    assert.equal(await diskUse(at("missing")), 0);
  });
}
