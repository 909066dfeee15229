/** Tests of old leases: because of a wrong clock, or of a node that could not renew its own. */
import assert from "node:assert/strict";
import { MemoryApi } from "../../../tests/fakes/memory_api.ts";
import { leases } from "../../api/resources.ts";
import { formatMicroTime } from "../../api/time.ts";
import { ManualClock } from "../../machine/manual_clock.ts";
import { LEASE_PREFIX, REPORT } from "../upgrade/mailbox.ts";
import { readNodeLeases, releasesOf } from "./observe.ts";

Deno.test("a lease is used after a renewal that was observed", async () => {
  const clock = new ManualClock();
  const client = new MemoryApi(clock).client();
  const namespace = "kube-node-lease";
  const spec = (agoMillis: number) => ({
    renewTime: formatMicroTime(clock.nowMillis() - agoMillis),
  });
  const put = async (name: string, agoMillis: number) => {
    const metadata = { name, namespace };
    const old = await client.get(leases, { name, namespace }).catch(() => null);
    if (old === null) await client.create(leases, { metadata, spec: spec(agoMillis) });
    else await client.update(leases, { ...old, spec: spec(agoMillis) });
  };
  await put("good", 5_000);
  await put("behind", 600_000);
  await put("silent", 600_000);
  let names: (string | undefined)[] | null = null;
  const reading = readNodeLeases(client, clock).then((found) => {
    names = found.map(({ metadata }) => metadata.name).sort();
  });
  for (let second = 0; second < 15; second++) {
    for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setTimeout(resolve));
    if (second === 3) await put("behind", 600_000);
    clock.advance(1_000);
  }
  await reading;
  assert.deepEqual(names, ["behind", "good"]);
});

Deno.test("releases are those of the members and of the nodes that report one", () => {
  const object = (name: string, release: string) => {
    const report = { release, platform: "linux/amd64", challenge: "", server: "https://a" };
    return { metadata: { name, annotations: { [REPORT]: JSON.stringify(report) } } };
  };
  const held = [object(`${LEASE_PREFIX}a`, "1"), object(`${LEASE_PREFIX}removed`, "2")];
  const listed = [object("node", "3"), { metadata: { name: "hollow" } }];
  const releases = (servers: readonly { name: string }[]) =>
    releasesOf(servers, [...held, object("other", "4")], listed).map(({ release }) => release);
  assert.deepEqual(releases([{ name: "a" }, { name: "b" }]), ["1", "3"]);
  assert.deepEqual(releases([]), ["1", "2", "3"], "an external datastore has no members");
});
