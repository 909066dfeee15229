/** Tests of names beyond ASCII in the headers between Balsa's client and a listening server. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { request } from "node:https";
import { startRealApi } from "../../../tests/fakes/api_server.ts";
import { untilPasses } from "../../../tests/until.ts";
import type { KubeObject } from "../../api/meta.ts";
import { bytesAsCharacters } from "../../api/text/header_text.ts";
import { loadKubeconfig } from "../../client/kubeconfig/load.ts";
import { Http1Transport } from "../../client/transport/http1.ts";
import { openTransport } from "../../client/transport/https.ts";
import { parseAuditPolicy } from "../audit/policy.ts";

// The UTF-8 of à ends with the byte of a no-break space.
const USER = {
  username: "jürgen à",
  uid: "é1",
  groups: ["system:masters", "Dział IT", "开发", "system:authenticated"],
  extra: { "example.com/(ü)": ["😀"] },
};
const AGENT = "büro-tool/1.0";

Deno.test("impersonation: names beyond ASCII are preserved, also in the audit log", async () => {
  const directory = await Deno.makeTempDir();
  const log = { path: `${directory}/log`, maxSizeMegabytes: 0, maxAgeDays: 0, maxBackups: 0 };
  const policy = parseAuditPolicy(
    "{apiVersion: audit.k8s.io/v1, kind: Policy, omitStages: [RequestReceived], " +
      "rules: [{level: Metadata, users: [root]}]}",
  );
  assert(policy.kind === "policy");
  const api = await startRealApi({
    port: 0,
    startMillis: Date.now(),
    staticTokens: [{ token: "root", user: { name: "root", groups: ["system:masters"] } }],
    audit: { policy: policy.policy, log, webhook: null },
  });
  try {
    const server = `https://127.0.0.1:${await api.server.listen()}`;
    const ca = api.server.pki.ca.certificate;
    const { extra, groups, uid, username } = USER;
    const user = { as: username, "as-uid": uid, "as-groups": groups, "as-user-extra": extra };
    const path = `${directory}/kubeconfig`;
    await Deno.writeTextFile(
      path,
      JSON.stringify({
        "current-context": "a",
        contexts: [{ name: "a", context: { cluster: "a", user: "a" } }],
        clusters: [{ name: "a", cluster: { server, "certificate-authority-data": btoa(ca) } }],
        users: [{ name: "a", user: { token: "root", ...user } }],
      }),
    );
    const found = await loadKubeconfig({ path });
    assert(found.kind === "ok");
    const options = { ...found.options, userAgent: bytesAsCharacters(AGENT) };
    const transports = [openTransport(options), new Http1Transport(options)];
    for (const transport of transports) {
      const body = { metadata: { generateName: "a" }, data: { a: "b" } };
      const call = { method: "POST", path: "/api/v1/namespaces/default/configmaps", body } as const;
      const made = await transport.send<KubeObject>(call).finally(() => transport.close());
      assert.equal(made.metadata.managedFields?.[0].manager, "büro-tool");
    }
    await untilPasses(async () => {
      const events = (await Deno.readTextFile(log.path)).trim().split("\n").map((it) =>
        JSON.parse(it)
      );
      assert.deepEqual(
        events.map(({ impersonatedUser, userAgent }) => [impersonatedUser, userAgent]),
        transports.map(() => [USER, AGENT]),
      );
    });
  } finally {
    await api.close();
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("a warning beyond ASCII is sent as UTF-8 over HTTP/1.1", async () => {
  const api = await startRealApi({ port: 0, startMillis: Date.now() });
  try {
    const port = await api.server.listen();
    const { admin: { certificate: cert, key }, ca } = api.server.pki;
    const target = { host: "127.0.0.1", port, path: "/api/v1/namespaces", method: "POST" };
    const headers = { "content-type": "application/json" };
    const warning = await new Promise<string>((resolve, reject) => {
      request(
        { ...target, ca: ca.certificate, cert, key, headers, agent: false },
        (response) => response.resume().on("end", () => resolve(response.headers.warning ?? "")),
      ).on("error", reject).end(JSON.stringify({ metadata: { name: "a" }, "größe": 1 }));
    });
    assert.match(Buffer.from(warning, "latin1").toString(), /größe/);
  } finally {
    await api.close();
  }
});
