/** Tests that `balsa explain` uses the running scheduler's configuration. */
import assert from "node:assert/strict";
import { leases } from "../../api/resources.ts";
import { createInProcessClient } from "../../client/in_process.ts";
import { MemoryApi } from "../../../tests/fakes/memory_api.ts";
import { ManualClock } from "../../machine/manual_clock.ts";
import { parseSchedulerConfig } from "../config.ts";
import { runningConfig } from "../../lab/explain/find_explanation.ts";
import { publishConfiguration } from "./published.ts";

const HEAD = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";
const FILE = `${HEAD}profiles:
- schedulerName: packing
  plugins: { multiPoint: { enabled: [{ name: NodeResourcesAllocatable, weight: 7 }] } }
`;

Deno.test("a scheduler's configuration is published, and the leader's lease is unchanged", async () => {
  const port = new MemoryApi(new ManualClock());
  const client = createInProcessClient({ port, user: { name: "test", groups: [] } });
  const given = parseSchedulerConfig(FILE);
  assert(given.kind === "ok");
  assert.deepEqual(await runningConfig(client), {}, "nothing is published yet");
  const spec = { holderIdentity: "one", leaseDurationSeconds: 15 };
  const lease = { namespace: "kube-system", name: "kube-scheduler" };
  await client.create(leases, { metadata: lease, spec });
  await publishConfiguration(client, given.document);
  const running = await runningConfig(client);
  const [profile] = running.profiles!;
  assert.equal(profile.schedulerName, "packing");
  assert.deepEqual(profile.scores!.at(-1), { name: "NodeResourcesAllocatable", weight: 7 });
  assert.equal((await client.get(leases, lease)).spec.holderIdentity, "one");
});

Deno.test("a published configuration that can't be parsed gives the defaults and a warning", async () => {
  const port = new MemoryApi(new ManualClock());
  const client = createInProcessClient({ port, user: { name: "test", groups: [] } });
  const given = parseSchedulerConfig(FILE);
  assert(given.kind === "ok");
  const [{ error }, lines] = [console, [] as string[]];
  console.error = (line) => void lines.push(line);
  try {
    await runningConfig(client);
    await publishConfiguration(client, Object.assign({ laterSetting: 1 }, given.document));
    assert.deepEqual(await runningConfig(client), {});
  } finally {
    console.error = error;
  }
  assert.match(lines.join("\n"), /^warning: .* assumes the default scheduler .*laterSetting.*$/);
});
