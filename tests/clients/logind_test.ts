/** Tests of the kubelet's calls to systemd's login manager, on a private bus. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { Logind } from "../../agents/kubelet/shutdown/logind.ts";
import { LOGIND_NEEDS, PrivateLogind } from "../system/private_logind.ts";
import { systemTest } from "../system/tools.ts";
import { DEADLINE_MILLIS } from "../until.ts";

systemTest(
  "a shutdown is delayed by an inhibitor lock, detected, and continues after the release",
  LOGIND_NEEDS,
  async () => {
    const machine = await PrivateLogind.start(5);
    const directory = await Deno.makeTempDir();
    try {
      const logind = new Logind(join(directory, "logind.conf.d"));
      assert.equal(await logind.longestDelayMillis(), 5_000);
      await logind.extendDelay(30_500);
      const written = await Deno.readTextFile(join(directory, "logind.conf.d/zz-balsa.conf"));
      assert.match(written, /^#.*\n\[Login\]\nInhibitDelayMaxSec=31\n$/);
      await logind.removeDelay();
      assert.deepEqual([...Deno.readDirSync(directory)], []);

      const lock = await logind.lock();
      assert.match(await machine.locks(), /^\S+ 1 "shutdown" "kubelet" ".*" "delay"/);
      await lock.release();
      assert.match(await machine.locks(), / 0$/);

      const stop = new AbortController();
      const seen: boolean[] = [];
      // Signals from before the start of the listener are dropped.
      const shaking = setInterval(() => void machine.shutDown(!seen.includes(true)), 200);
      const signal = AbortSignal.any([stop.signal, AbortSignal.timeout(DEADLINE_MILLIS)]);
      try {
        for await (const isShuttingDown of logind.changes(signal)) {
          seen.push(isShuttingDown);
          if (seen.includes(true) && seen.includes(false)) stop.abort();
        }
      } finally {
        clearInterval(shaking);
      }
      assert.equal(seen[0], true);
    } finally {
      await machine.stop();
      await Deno.remove(directory, { recursive: true });
    }
  },
);
