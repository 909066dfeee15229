/** Tests of webhook kubeconfigs: referenced files, credentials, and invalid settings. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ReloadCounters } from "./reloadable_file.ts";
import { readAuthorizers, readCredentials, readEndpoint } from "./webhook_files.ts";

const FLAG = "--authorization-webhook-config-file";

const KUBECONFIG = `
apiVersion: v1
kind: Config
clusters:
- name: hook
  cluster: {server: "https://hook.example.com/judge", certificate-authority: ca.pem}
users:
- name: apiserver
  user: {client-certificate: client.pem, client-key: client.key}
- name: "*.corp.example"
  user: {token: of-the-corp}
- name: one.default.svc
  user: {token: of-one}
- name: one.default.svc:8443
  user: {token: of-another-port}
contexts: [{name: c, context: {cluster: hook, user: apiserver}}]
current-context: c
`;

async function withDirectory(run: (directory: string) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  try {
    for (const name of ["ca.pem", "client.pem", "client.key"]) {
      await Deno.writeTextFile(join(directory, name), `PEM of ${name}`);
    }
    await Deno.writeTextFile(join(directory, "hook.yaml"), KUBECONFIG);
    await run(directory);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

Deno.test("relative paths in a kubeconfig are resolved from its directory", () =>
  withDirectory(async (directory) => {
    assert.deepEqual(await readEndpoint(FLAG, join(directory, "hook.yaml")), {
      server: "https://hook.example.com/judge",
      ca: "PEM of ca.pem",
      certificate: "PEM of client.pem",
      key: "PEM of client.key",
    });
    await Deno.remove(join(directory, "client.key"));
    await assert.rejects(
      readEndpoint(FLAG, join(directory, "hook.yaml")),
      /client\.key: no such file/,
    );
    await Deno.writeTextFile(join(directory, "hook.yaml"), "clusters: []");
    await assert.rejects(readEndpoint(FLAG, join(directory, "hook.yaml")), /current-context/);
  }));

Deno.test("a webhook gets the credentials of the user with its name, else of a wildcard, else of the current context", () =>
  withDirectory(async (directory) => {
    const show = await readCredentials(
      "--admission-control-config-file",
      join(directory, "hook.yaml"),
    );
    const table: readonly (readonly [hostPort: string, shown: string])[] = [
      ["one.default.svc:443", "of-one"],
      ["one.default.svc:8443", "of-another-port"],
      ["a.corp.example:443", "of-the-corp"],
      ["a.b.corp.example:443", "of-the-corp"],
    ];
    for (const [hostPort, shown] of table) assert.equal(show(hostPort).token, shown, hostPort);
    assert.equal(show("a.corp.example:444").token, undefined, "a wildcard applies to port 443");
    assert.equal(show("other.default.svc:443").certificate, "PEM of client.pem");
  }));

Deno.test("modes are converted to authorizers in the same order", () =>
  withDirectory(async (directory) => {
    const webhook = {
      file: join(directory, "hook.yaml"),
      version: "v1",
      authorizedTtlMillis: 1,
      unauthorizedTtlMillis: 2,
    } as const;
    const rows = await readAuthorizers(
      {
        tokens: null,
        audit: null,
        authorization: { kind: "modes", modes: ["Webhook", "Node", "RBAC"], webhook },
      },
      { every: () => () => {}, log: () => {}, counters: new ReloadCounters() },
    );
    assert(!("onReload" in rows));
    assert.deepEqual(rows.map(({ type }) => type), ["Webhook", "Node", "RBAC"]);
    const [first] = rows;
    assert(first.type === "Webhook");
    assert.equal(first.webhook.failurePolicy, "NoOpinion");
    assert.equal(first.webhook.endpoint.server, "https://hook.example.com/judge");
  }));
