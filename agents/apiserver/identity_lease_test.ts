import assert from "node:assert/strict";
import { apiTest, startRealApi } from "../../tests/fakes/api_server.ts";
import { untilPasses } from "../../tests/until.ts";
import { formatMicroTime } from "../api/time.ts";
import { hasEnded } from "./identity_lease.ts";

const nameOf = (item: { metadata: { name: string } }) => item.metadata.name;
const LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";
const SHOWN = `${LEASES}?labelSelector=apiserver.kubernetes.io/identity=kube-apiserver`;

Deno.test("identity lease: an API server renews its Lease until it stops", async () => {
  const api = await startRealApi({ port: 0, hostname: "machine-1" });
  try {
    await api.server.listen();
    const [lease] = (await api.ask("GET", SHOWN)).json.items;
    assert.match(lease.metadata.name, /^apiserver-[0-9a-z]{26}$/);
    assert.equal(lease.metadata.labels["kubernetes.io/hostname"], "machine-1");
    assert.equal(lease.spec.leaseDurationSeconds, 3600);
    assert.ok(lease.spec.holderIdentity.startsWith(`${lease.metadata.name}_`));

    const renewalAfter = (millis: number) => {
      api.clock.advance(10_000);
      return untilPasses(async () => {
        const renewed = Date.parse((await api.ask("GET", SHOWN)).json.items[0].spec.renewTime);
        assert.ok(renewed > millis);
        return renewed;
      }, 1);
    };
    const first = await renewalAfter(Date.parse(lease.spec.renewTime));
    assert.equal(await renewalAfter(first) - first, 10_000);
  } finally {
    await api.close();
  }
  const left = await startRealApi({ store: api.store });
  assert.deepEqual((await left.ask("GET", SHOWN)).json.items, []);
  await left.close();
});

apiTest("identity lease: Leases expired for an hour are deleted, others remain", async (api) => {
  await api.server.listen();
  const labels = { "apiserver.kubernetes.io/identity": "kube-apiserver" };
  const spec = { holderIdentity: "x", renewTime: formatMicroTime(api.clock.nowMillis()) };
  for (const [name, leaseDurationSeconds] of [["gone", 3_599], ["good", 7_200]]) {
    const lease = { metadata: { name, labels }, spec: { ...spec, leaseDurationSeconds } };
    assert.equal((await api.ask("POST", LEASES, lease)).status, 201);
  }
  await api.ask("POST", LEASES, { metadata: { name: "other" }, spec: { holderIdentity: "x" } });
  api.clock.jump(3_600_000);
  const others = async (): Promise<string[]> =>
    (await api.ask("GET", LEASES)).json.items.map(nameOf)
      .filter((name: string) => !name.startsWith("apiserver-"));
  // The clock only starts the deletion, and does not wait for it.
  for (let turn = 0; turn < 100 && (await others()).length > 2; turn++);
  assert.deepEqual(await others(), ["good", "other"]);
}, { port: 0 });

Deno.test("identity lease: a Lease without a duration has expired", () => {
  const at = "2026-01-01T00:00:00.000000Z";
  const now = Date.parse(at);
  const lease = (spec: object) => ({ metadata: { name: "a" }, spec });
  assert.equal(hasEnded(lease({ renewTime: at }), now), true);
  assert.equal(hasEnded(lease({ leaseDurationSeconds: 9 }), now), true);
  assert.equal(hasEnded(lease({ renewTime: at, leaseDurationSeconds: 9 }), now + 9_000), false);
  assert.equal(hasEnded(lease({ renewTime: at, leaseDurationSeconds: 9 }), now + 9_001), true);
});
