/**
 * Tests of Secrets with a service account's token: created, repaired, and deleted with the account.
 */
import assert from "node:assert/strict";
import { memoryView } from "../../../tests/fakes/memory_view.ts";
import type { KubeObject } from "../../api/meta.ts";
import { secrets, serviceAccounts } from "../../api/resources.ts";
import type { Action, Call } from "../../runtime/controller.ts";
import { accountTokenController } from "./plan_account_token.ts";

const NOW = Date.parse("2026-01-02T03:04:05Z");
const NAME = "kubernetes.io/service-account.name";
const UID = "kubernetes.io/service-account.uid";

const account = (uid = "a1"): KubeObject => ({ metadata: { namespace: "n", name: "bot", uid } });

const secretOf = (annotations: Record<string, string>, data?: Record<string, string>) => ({
  metadata: {
    namespace: "n",
    name: "s",
    uid: "s1",
    annotations: { [NAME]: "bot", ...annotations },
  },
  type: "kubernetes.io/service-account-token",
  data: data &&
    Object.fromEntries(Object.entries(data).map(([name, text]) => [name, btoa(text)])),
});

/** A JWT that ends after this many seconds. */
const token = (seconds: number) => `h.${btoa(JSON.stringify({ exp: NOW / 1000 + seconds }))}.s`;

function plan(secret: KubeObject, accounts: readonly KubeObject[]): readonly Action[] {
  const row = accountTokenController("PEM");
  const view = memoryView(row, [[secrets, [secret]], [serviceAccounts, accounts]]);
  return row.plan("n/s", { view, nowMillis: NOW });
}

Deno.test("a Secret that names a service account gets its token, namespace and CA certificate", () => {
  const [call] = plan(secretOf({}), [account()]) as Call<unknown, string>[];
  assert.deepEqual(call.request, {
    account: { namespace: "n", name: "bot", uid: "a1" },
    secret: { name: "s", uid: "s1" },
  });
  const [write] = call.next("TOKEN");
  assert(write.kind === "update");
  assert.deepEqual(write.object.data, {
    namespace: btoa("n"),
    "ca.crt": btoa("PEM"),
    token: btoa("TOKEN"),
  });
  assert.equal(write.object.metadata.annotations?.[UID], "a1");
});

Deno.test("a valid token Secret is kept, and an expired or outdated one is updated", () => {
  const whole = { namespace: "n", "ca.crt": "PEM", token: token(60) };
  const cases: readonly [string, KubeObject, KubeObject[], string][] = [
    ["whole", secretOf({ [UID]: "a1" }, whole), [account()], "requeue"],
    ["without an expiry", secretOf({ [UID]: "a1" }, { ...whole, token: `h.${btoa("{}")}.s` }), [
      account(),
    ], "requeue"],
    ["ended", secretOf({ [UID]: "a1" }, { ...whole, token: token(-1) }), [account()], "call"],
    ["another authority", secretOf({ [UID]: "a1" }, { ...whole, "ca.crt": "OLD" }), [
      account(),
    ], "update requeue"],
    ["no account", secretOf({}, whole), [], "delete"],
    ["another account", secretOf({ [UID]: "a0" }, whole), [account()], "delete"],
    ["no token", { ...secretOf({}), type: "Opaque" }, [account()], ""],
  ];
  for (const [name, secret, accounts, expected] of cases) {
    const kinds = plan(secret, accounts).map(({ kind }) => kind);
    assert.equal(kinds.join(" "), expected, name);
  }
});
