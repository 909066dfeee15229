/** Tests of the parser for files of environment variables. */
import assert from "node:assert/strict";
import { join } from "node:path";
import fc from "fast-check";
import { readVolumeFile, variableIn } from "./env_file.ts";

const READ: [string, string, string][] = [
  ["between others", "# first\n\n  A='1'\n\tB='2' # second\nC='3'", "2"],
  ["with other characters in quotes", "B='# = $A \\' # end", "# = $A \\"],
  ["of several lines", "A=''\nB='one\n\n two'\n", "one\n\n two"],
  ["after a blank", "B= 'x'", ""],
  ["the first of two", "B='1'\nB='2'", "1"],
  ["before a broken line", "B='1'\nbroken", "1"],
  ["nowhere", "A='1'\nBB='2'", ""],
  ["with a byte order mark and CRLF", "\ufeffA='1'\r\nB='2\r\n3'\r\n", "2\n3"],
];

for (const [where, text, expected] of READ) {
  Deno.test(`a variable ${where}`, () => assert.equal(variableIn(text, "B"), expected));
}

const REFUSED: [string, string, number][] = [
  ["without quotes", "A='1'\nB=2", 2],
  ["in double quotes", 'B="2"', 1],
  ["with an open quote", "A='1\n2'\nB='2\n\n", 3],
  ["with text after the quotes", "B='2''3'", 1],
  ["with a blank before =", "\nA ='1'", 2],
  ["without a name", "='1'", 1],
  ["without an equals sign", "A='1'\n\nexport", 3],
];

for (const [what, text, line] of REFUSED) {
  Deno.test(`a variable ${what} is rejected with its line`, () =>
    assert.throws(() => variableIn(text, "B"), new RegExp(`^Error: line ${line} is not`)));
}

Deno.test("any text between quotes is the value, unchanged", () => {
  const unit = fc.constantFrom("a", "V1", "=", "#", " ", "\t", "\n", "\\", '"', "$", "é", "\u2028");
  const values = fc.array(fc.string({ unit }));
  fc.assert(
    fc.property(values, (all) => {
      const text = all.map((value, index) => `V${index}='${value}'\n`).join("");
      all.forEach((value, index) => assert.equal(variableIn(text, `V${index}`), value));
    }),
    { numRuns: 200 },
  );
});

Deno.test("only files in the volume are read, and missing ones are not created", async () => {
  const directory = await Deno.makeTempDir({ prefix: "balsa-env-" });
  try {
    const volume = join(directory, "volume");
    await Deno.mkdir(join(volume, "in"), { recursive: true });
    await Deno.writeTextFile(join(volume, "in/a"), "A='1'");
    await Deno.writeTextFile(join(directory, "secret"), "A='2'");
    await Deno.symlink(join(directory, "secret"), join(volume, "out"));
    assert.equal(await readVolumeFile(volume, "in/a"), "A='1'");
    assert.equal(await readVolumeFile(volume, "in/b"), null);
    await assert.rejects(readVolumeFile(volume, "out"), /leaves its volume/);
    await assert.rejects(readVolumeFile(volume, "in"), /in is not a file/);
    await Deno.truncate(join(volume, "in/a"), 2 ** 20 + 1);
    await assert.rejects(readVolumeFile(volume, "in/a"), /more than 1 MiB/);
    const left = await Array.fromAsync(Deno.readDir(join(volume, "in")), ({ name }) => name);
    assert.deepEqual(left, ["a"]);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});
