/**
 * Compatibility test: the commands, flags, routes and metrics of all releases still exist.
 * `names.txt` has each name under the first release that offered it, read from that release's flag
 * tables and running programs. `UPDATE=1` adds the names of this release.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ALIASES, COMMANDS } from "../../agents/commands/list.ts";
import { BALSA_VERSION } from "../../agents/machine/version.ts";
import { isShippedSource } from "../../agents/package/files.ts";
import { SERVER_SECTIONS } from "../../store/server_flags.ts";
import { freePort } from "../free_port.ts";
import { readSourceTree } from "../source_tree.ts";
import { HOLLOW, startCluster } from "../system/cluster.ts";
import { startAlone, withDirectory } from "../system/store/member_process.ts";
import { untilPasses } from "../until.ts";
import { flagsOfCommands, type Names, servedByApi, servedByStore } from "./offered.ts";

const FILE = new URL("names.txt", import.meta.url);

/** Paragraphs have the heading `VERSION: GROUP`, and names. */
const RELEASED: Record<string, string[]> = {};
for (const paragraph of Deno.readTextFileSync(FILE).trim().split("\n\n")) {
  const [heading, ...lines] = paragraph.split("\n");
  (RELEASED[heading.split(": ")[1]] ??= []).push(...lines.flatMap((line) => line.split(" ")));
}

/** @param groups selects those that `present` must have */
function assertKept(groups: RegExp, present: Names): void {
  const selected = Object.entries(RELEASED).filter(([group]) => groups.test(group));
  assert(selected.length > 0);
  const missing = selected.flatMap(([group, names]) =>
    (present[group] ? names.filter((name) => !present[group].includes(name)) : ["all"])
      .map((name) => `${group}: ${name}`)
  );
  assert.deepEqual(missing, []);
  if (Deno.env.get("UPDATE") === "1") addNew(present);
}

function addNew(present: Names): void {
  for (const [group, names] of Object.entries(present)) {
    const added = [...new Set(names).difference(new Set(RELEASED[group]))].sort();
    if (added.length === 0 && group in RELEASED) continue;
    const lines = added.join(" ").match(/\S.{0,98}(?= |$)|\S+/g) ?? [];
    const paragraph = ["", `${BALSA_VERSION}: ${group}`, ...lines, ""].join("\n");
    Deno.writeTextFileSync(FILE, paragraph, { append: true });
  }
}

Deno.test("the commands of all releases exist, with their flags", async () => {
  assertKept(/^flags of /, await flagsOfCommands({ ...COMMANDS, ...ALIASES }, SERVER_SECTIONS));
});

Deno.test("a cluster serves the routes, resources and metrics of all releases", () =>
  withDirectory(async (dataDir) => {
    const port = freePort();
    const cluster = await startCluster({
      dataDir,
      port,
      flags: [...HOLLOW, "--state-metrics=true"],
    });
    try {
      await untilPasses(async () => {
        const present = await servedByApi(dataDir, port, RELEASED["routes of the API server"]);
        assertKept(/^resources of |of the API server$/, present);
      }, 500);
    } finally {
      await cluster.stop();
    }
  }));

Deno.test("the store serves the routes and metrics of all releases", () =>
  withDirectory(async (directory) => {
    const member = await startAlone("balsa", join(directory, "store"));
    try {
      const paths = RELEASED["routes of the store"];
      const present = await servedByStore(member.options.clientPort, paths);
      assertKept(/^(routes|metrics) of the store$/, present);
    } finally {
      await member.stop();
    }
  }));

// Only root can start these components, or the names appear only after certain events.
Deno.test("the sources have the other routes and metrics of all releases", () => {
  const sources = readSourceTree().filter(({ path }) => isShippedSource(path))
    .map(({ text }) => text).join("\n");
  const names = RELEASED["other routes and metrics"];
  assert.deepEqual(names.filter((name) => !sources.includes(`"${name}"`)), []);
});
