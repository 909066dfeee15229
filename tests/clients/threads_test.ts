/** Tests of the variable that overrides the number of cores. */
import assert from "node:assert/strict";
import { balsaBy, HOLLOW, makeDataDir, type StartWay } from "../system/cluster.ts";
import { systemTest } from "../system/tools.ts";

const withCores = (cores: string, task = "balsa"): StartWay => ({
  command: [Deno.execPath(), "task", "--quiet", task],
  env: { BALSA_CORES: cores },
});

systemTest("an invalid BALSA_CORES stops the start with an explanation", [], async () => {
  const dataDir = await makeDataDir();
  const up = ["up", "--data-dir", dataDir, "--port", "0", ...HOLLOW];
  const results = [
    await balsaBy(withCores("many"), [], up),
    await balsaBy(withCores("many", "store"), [], ["--data-dir", dataDir]),
  ];
  await Deno.remove(dataDir, { recursive: true });
  for (const { code, stderr } of results) {
    assert.equal(code, 1);
    assert.match(stderr, /BALSA_CORES is "many": set it to a whole number/);
    assert.doesNotMatch(stderr, /\n\s+at /);
  }
});
