/**
 * Tests of credentials that change while a client runs: changed files, and exec plugins that run
 * again.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { makeIdentities } from "../../../tests/fakes/https_api.ts";
import type { Credentials } from "../transport/credentials.ts";
import type { ExecEntry } from "./document.ts";
import { type ExecCommand, ExecPlugin } from "./exec_plugin.ts";
import { FileCredentials } from "./files.ts";

const [first, second] = await Promise.all([makeIdentities(), makeIdentities()]);

Deno.test("credentials in files are reloaded, but not while they are incomplete", async () => {
  const directory = await Deno.makeTempDir();
  const write = (name: string, text: string) => Deno.writeTextFile(join(directory, name), text);
  const files = {
    token: join(directory, "token"),
    certificate: join(directory, "cert.pem"),
    privateKey: join(directory, "key.pem"),
  };
  await Promise.all([
    write("token", "one\n"),
    write("cert.pem", first.client.cert),
    write("key.pem", first.client.key),
  ]);
  let nowMillis = 0;
  const source = await FileCredentials.open(files, {}, () => nowMillis);
  const old = await source.current();
  assert.equal(old.authorization, "Bearer one");
  await write("cert.pem", second.client.cert);
  assert.equal(await source.current(), old, "not read each time");
  nowMillis += 60_000;
  assert.equal(await source.current(), old, "the key does not match the certificate yet");
  await Promise.all([write("key.pem", second.client.key), write("token", "two")]);
  nowMillis += 60_000;
  const renewed = await source.current();
  assert.deepEqual(
    [renewed.authorization, renewed.certificate?.trim()],
    ["Bearer two", second.client.cert],
  );
  nowMillis += 60_000;
  assert.equal(await source.current(), renewed, "the same files, the same credentials");
  // A program writes the token in two parts.
  await write("token", "thr");
  const timer = setTimeout(() => Deno.writeTextFileSync(join(directory, "token"), "three"), 300);
  nowMillis += 60_000;
  assert.equal((await source.current()).authorization, "Bearer three");
  clearTimeout(timer);
  await write("token", "");
  await assert.rejects(FileCredentials.open(files, {}), /token contains no token/);
  await Deno.remove(directory, { recursive: true });
});

const EXEC: ExecEntry = {
  command: "login",
  args: ["--cluster", "a"],
  env: [{ name: "PROFILE", value: "dev" }],
  apiVersion: "client.authentication.k8s.io/v1",
  interactiveMode: "IfAvailable",
  provideClusterInfo: true,
  installHint: "get it \u001b[1mthere",
};

/** A host whose program prints the output that the test sets. */
function hostOf(print: (run: number) => unknown) {
  const runs: ExecCommand[] = [];
  const host = {
    time: Date.parse("2026-01-01T00:00:00Z"),
    terminal: false,
    nowMillis: () => host.time,
    isTerminal: () => host.terminal,
    run: (command: ExecCommand) => {
      runs.push(command);
      const status = print(runs.length);
      const text = JSON.stringify({ apiVersion: EXEC.apiVersion, kind: "ExecCredential", status });
      return Promise.resolve({ code: 0, text });
    },
  };
  return { host, runs };
}

Deno.test("an exec plugin runs once, and again when its credentials expire or are rejected", async () => {
  const { host, runs } = hostOf((run) => ({
    token: `t${run}`,
    expirationTimestamp: run === 1 ? "2026-01-01T00:10:00Z" : null,
  }));
  const plugin = new ExecPlugin(EXEC, { server: "https://a" }, host);
  const [one, same] = await Promise.all([plugin.current(), plugin.current()]);
  assert.deepEqual([one, same], [{ authorization: "Bearer t1" }, { authorization: "Bearer t1" }]);
  const [{ command, args, env, isInteractive }] = runs;
  assert.deepEqual([command, args, env.PROFILE, isInteractive], ["login", EXEC.args, "dev", false]);
  assert.deepEqual(JSON.parse(env.KUBERNETES_EXEC_INFO), {
    kind: "ExecCredential",
    apiVersion: "client.authentication.k8s.io/v1",
    spec: { cluster: { server: "https://a" }, interactive: false },
  });
  host.time += 600_001;
  const two = await plugin.current();
  assert.equal(two.authorization, "Bearer t2");
  plugin.refused(one);
  assert.equal(await plugin.current(), two, "the rejected credentials were replaced already");
  plugin.refused(two);
  assert.equal((await plugin.current()).authorization, "Bearer t3");
  assert.equal(runs.length, 3);
});

Deno.test("the output of an exec plugin is validated", async () => {
  const { cert, key } = first.client;
  const responses: readonly (readonly [status: unknown, outcome: Credentials | RegExp])[] = [
    [{ clientCertificateData: cert, clientKeyData: key }, { certificate: cert, privateKey: key }],
    [{ clientCertificateData: cert, clientKeyData: second.client.key }, /don't match/],
    [{ clientCertificateData: cert }, /only one of certificate and key/],
    [{}, /neither a token nor a certificate/],
    [undefined, /no ExecCredential with a status/],
  ];
  for (const [status, outcome] of responses) {
    const plugin = new ExecPlugin(EXEC, { server: "https://a" }, hostOf(() => status).host);
    const got = Promise.resolve(plugin.current());
    if (outcome instanceof RegExp) await assert.rejects(got, outcome);
    else assert.deepEqual(await got, outcome);
  }
  const always = { ...EXEC, interactiveMode: "Always" };
  const { host } = hostOf(() => ({ token: "t" }));
  const asking = new ExecPlugin(always, { server: "https://a" }, host);
  await assert.rejects(async () => await asking.current(), /needs a terminal/);
});

Deno.test("an exec plugin is a program of this machine", async () => {
  const directory = await Deno.makeTempDir();
  const command = join(directory, "login");
  const response = `{"apiVersion": "${EXEC.apiVersion}", "kind": "ExecCredential", "status": `;
  await Deno.writeTextFile(command, `#!/bin/sh\necho '${response}{"token": "'$PROFILE-$2'"}}'\n`);
  await Deno.chmod(command, 0o755);
  const never = { ...EXEC, command, interactiveMode: "Never" };
  const plugin = new ExecPlugin(never, { server: "https://a" });
  assert.deepEqual(await plugin.current(), { authorization: "Bearer dev-a" });
  await Deno.remove(directory, { recursive: true });
  const missing = new ExecPlugin(never, { server: "https://a" });
  await assert.rejects(
    async () => await missing.current(),
    /login is not installed\nget it \[1mthere$/,
  );
});
