/** Tests of the script that starts a pack. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { PINNED_DENO } from "../../../store/base/deno/version.ts";
import { mustRun } from "../../machine/program.ts";
import { SOURCES } from "../../machine/start_command.ts";
import { temporaryDirectory } from "../../package/files.ts";
import { startScriptOf } from "./pack_texts.ts";

Deno.test("a pack that another Deno has written starts in its image, which has no npx", async () => {
  using directory = temporaryDirectory();
  const script = async (name: string, text: string) =>
    await Deno.writeTextFile(join(directory.path, name), text, { mode: 0o755 });
  await script("balsa", startScriptOf("2.10.0"));
  await Deno.symlink(SOURCES, join(directory.path, "source"));
  await script("deno", `#!/bin/sh\n[ "$1" = -v ] && echo deno ${PINNED_DENO} || echo "$1"\n`);
  await script("npx", "#!/bin/sh\nexit 127\n");
  const path = `PATH=${directory.path}:/usr/bin:/bin`;
  assert.equal((await mustRun(["env", path, join(directory.path, "balsa")])).trim(), "run");
});
