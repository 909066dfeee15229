/** The tests of admission and of the verbs normally send JSON whose parts the server knows. */
import assert from "node:assert/strict";
import { PARTS_VARIABLE } from "../fakes/api_server.ts";

for (const mode of ["cold", "protobuf"]) {
  Deno.test(`parts: the tests of admission and verbs pass with ${mode} creates`, async () => {
    const directories = ["admission", "verbs"].map((name) => `agents/apiserver/${name}`);
    const { success, stdout } = await new Deno.Command(Deno.execPath(), {
      args: ["test", "-A", "--no-check", "--reporter=dot", ...directories],
      env: { [PARTS_VARIABLE]: mode },
    }).output();
    assert(success, new TextDecoder().decode(stdout));
  });
}
