/** Tests of the packages that the first start downloads: only those that running needs. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { startCommand } from "../agents/machine/start_command.ts";
import { RUN_LOCKS, runLock } from "./run_locks.ts";
import { projectRoot } from "./source_tree.ts";

for (const { lock, entries } of RUN_LOCKS) {
  Deno.test(`${lock} contains only packages that its commands need`, () => {
    const text = Deno.readTextFileSync(join(projectRoot(), lock));
    assert.equal(text, runLock(entries), "run: deno task lock");
    for (const name of ["fast-check", "@kubernetes/client-node", "tinybench"]) {
      assert(!text.includes(name), `${lock} has ${name}`);
    }
  });
}

Deno.test("Balsa and its store start with these lock files, and with --frozen", () => {
  for (const [program, directory] of [["balsa", "agents"], ["store", "store"]] as const) {
    const { command } = startCommand([], program);
    const lock = join(projectRoot(), directory, "deno.lock");
    for (const flag of ["--no-config", `--lock=${lock}`, "--frozen"]) {
      assert(command.includes(flag), `${program} lacks ${flag}`);
    }
  }
});
