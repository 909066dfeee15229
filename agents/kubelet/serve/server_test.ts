/** Tests of the run whose log a kubelet serves. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { pod } from "../../../tests/fakes/pod_fixtures.ts";
import type { Pod } from "../../api/types.ts";
import { containerLogPath, podLogDirectory } from "../container_config/runtime_config.ts";
import { KubeletServer, type KubeletServerOptions } from "./server.ts";

Deno.test("logs --previous returns the run of lastState", async () => {
  const logRoot = await Deno.makeTempDir();
  const base = pod({ containers: [{ name: "c" }] });
  const containers = [2, 1].map((attempt) => ({ id: `id${attempt}`, name: "c", attempt }));
  for (const { attempt } of containers) {
    const path = join(logRoot, podLogDirectory(base), containerLogPath("c", attempt));
    await Deno.mkdir(dirname(path), { recursive: true });
    await Deno.writeTextFile(path, `2026-01-02T03:04:05Z stdout F run ${attempt}\n`);
  }
  const options = { logRoot, nowMillis: () => 0, observe: () => ({ containers, sandboxes: [] }) };
  const server = new KubeletServer(options as unknown as KubeletServerOptions);
  const show = async (query: string, lastId?: string) => {
    const lastState = lastId ? { terminated: { containerID: `cri-o://${lastId}` } } : {};
    const shown = { ...base, status: { containerStatuses: [{ name: "c", lastState }] } } as Pod;
    const request = { pod: shown, container: "c", query: new URLSearchParams(query) };
    return await new Response(await server.logs(request, new AbortController().signal)).text();
  };
  try {
    assert.equal(await show("previous=true", "id2"), "run 2\n", "in CrashLoopBackOff");
    assert.equal(await show("previous=true", "id1"), "run 1\n", "while it runs");
    assert.equal(await show("", "id1"), "run 2\n");
    await assert.rejects(show("previous=true"), /previous terminated container "c" .* not found/);
  } finally {
    await Deno.remove(logRoot, { recursive: true });
  }
});
