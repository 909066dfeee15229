/** Tests of the warning about schedulers that compete for the same pods. */
import assert from "node:assert/strict";
import { podNamed, startRealApi } from "../../../../tests/fakes/api_server.ts";

const PODS = "/api/v1/namespaces/default/pods";

Deno.test("binding: the first attempt of a client to bind a bound pod is logged", async () => {
  const logged: string[] = [];
  const api = await startRealApi({ log: (_level, message) => void logged.push(message) });
  try {
    await api.ask("POST", PODS, podNamed("p"));
    const binding = { metadata: { name: "p" }, target: { kind: "Node", name: "n" } };
    const warnings: number[] = [];
    for (const code of [201, 409, 409]) {
      assert.equal((await api.ask("POST", `${PODS}/p/binding`, binding)).status, code);
      warnings.push(logged.filter((line) => line.includes("--disable-scheduler")).length);
    }
    assert.deepEqual(warnings, [0, 1, 1]);
  } finally {
    await api.close();
  }
});
