/** Tests of the notification of systemd, with its own program. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { mustRun } from "../../agents/machine/program.ts";
import { notifyReady, takeNotifySocket } from "../../agents/machine/service_manager.ts";
import { temporaryDirectory } from "../../agents/package/files.ts";
import { untilPasses } from "../until.ts";
import { LOGIND_NEEDS } from "../system/private_logind.ts";
import { systemTest } from "../system/tools.ts";

/** Prints the first message. Tests don't have Deno's flag for such sockets. */
const RECEIVE =
  `const socket = Deno.listenDatagram({ transport: "unixpacket", path: Deno.args[0] });
setTimeout(() => Deno.exit(1), 60_000);
Deno.stdout.writeSync((await socket.receive())[0]);
Deno.exit();`;

systemTest(
  "the process reports that it is ready, and its children can't",
  LOGIND_NEEDS,
  async () => {
    using directory = temporaryDirectory();
    const path = join(directory.path, "notify");
    const message = mustRun([Deno.execPath(), "eval", "--unstable-net", RECEIVE, path]);
    await untilPasses(() => Deno.stat(path));
    Deno.env.set("NOTIFY_SOCKET", path);
    takeNotifySocket();
    assert.doesNotMatch(await mustRun(["env"]), /NOTIFY_SOCKET/);
    await notifyReady();
    assert.match(await message, /^READY=1$/m);
  },
);
