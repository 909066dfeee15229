/** Tests that the command line is coherent: the overview, and the names of flags. */
import assert from "node:assert/strict";
import { flagsOf } from "../../store/base/flags/flag_table.ts";
import { formatHelp as formatStoreHelp } from "../../store/server_flags.ts";
import { formatHelp } from "./command.ts";
import { formatCommands, OVERVIEW } from "./help.ts";
import { COMMANDS } from "./list.ts";

Deno.test("balsa help names every command once, within 24 lines of 80 characters", () => {
  const lines = OVERVIEW.split("\n");
  assert(lines.length <= 24, `${lines.length} lines`);
  assert.deepEqual(lines.filter((line) => line.length > 80), []);
  const shown = [
    ...lines.filter((line) => line.startsWith("  "))
      .flatMap((line) => line.trim().split("  ")[0].split(", ")),
    ...lines.at(-1)!.match(/(?<=balsa )(?!help)\w+/g)!,
  ];
  const firstWords = new Set(Object.keys(COMMANDS).map((name) => name.split(" ")[0]));
  assert.deepEqual(shown.sort(), [...firstWords].sort());
});

Deno.test("balsa help describes one command per line, in one column", () => {
  const starts = OVERVIEW.match(/^ {2}\S.* {2}(?=\S)/gm)!;
  assert.deepEqual(starts.filter((start) => start.includes(",")), []);
  assert.equal(new Set(starts.map(({ length }) => length)).size, 1);
});

Deno.test("no line of any help exceeds 100 columns", async () => {
  const texts = [formatCommands(""), formatStoreHelp()];
  for (const [name, { load }] of Object.entries(COMMANDS)) {
    texts.push(formatHelp(name, (await load()).command));
  }
  const long = texts.flatMap((text) => text.split("\n")).filter(({ length }) => length > 100);
  assert.deepEqual(long, []);
});

/** Flags with one meaning, for which some commands accept more values than others. */
const WIDER = ["baseline", "cloud-provider", "cluster-dns", "cri", "output", "policy"];

Deno.test("a flag has the same name and the same kind of value in all commands", async () => {
  const commands = await Promise.all(Object.values(COMMANDS).map(({ load }) => load()));
  const flags = commands.flatMap(({ command }) => Object.values(command.sections).flatMap(flagsOf));
  const differing = [...Map.groupBy(flags, ({ names }) => names[0])]
    .filter(([, same]) =>
      new Set(same.map(({ type }) => type.placeholder.split(/\[?,/)[0])).size > 1
    )
    .map(([name]) => name);
  assert.deepEqual(differing.sort(), WIDER);
  const pairs = flags.flatMap(({ names: [name, ...aliases] }) => aliases.map((it) => [name, it]));
  const swapped = pairs.filter(([a, b]) => pairs.some(([c, d]) => a === d && b === c));
  assert.deepEqual(swapped, [], "the name in one command is the alias in another");
});
