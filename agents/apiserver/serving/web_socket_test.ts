/** Tests of watches and logs over a WebSocket with a token, as browsers read them. */
import assert from "node:assert/strict";
import { once } from "node:events";
// @ts-types="@types/ws"
import { WebSocket } from "ws";
import { podNamed, type RealApi, startRealApi } from "../../../tests/fakes/api_server.ts";
import type { KubeletPort } from "../interfaces.ts";

const PODS = "/api/v1/namespaces/default/pods";
const none = () => Promise.reject(new Error("not here"));
const kubelets: KubeletPort = {
  logs: () => Promise.resolve(new Blob(["héllo\n"]).stream()),
  exec: none,
  attach: none,
  portForward: none,
};

async function withApi(run: (api: RealApi, open: Open) => Promise<void>): Promise<void> {
  const user = { name: "page", groups: ["system:masters"] };
  const api = await startRealApi({
    port: 0,
    startMillis: Date.now(),
    kubelets,
    staticTokens: [{ token: "t0ken", user }],
  });
  try {
    const port = await api.server.listen();
    const { ca: { certificate: ca } } = api.server.pki;
    await run(api, (path, token, ...protocols) => {
      const encoded = btoa(token).replace(/=*$/, "");
      const all = [`base64url.bearer.authorization.k8s.io.${encoded}`, ...protocols];
      return new WebSocket(`wss://127.0.0.1:${port}${path}`, all, { ca });
    });
  } finally {
    await api.close();
  }
}

type Open = (path: string, token: string, ...protocols: string[]) => WebSocket;

/** All messages until the server closes the connection; text messages as strings. */
async function messagesOf(socket: WebSocket): Promise<(string | Uint8Array)[]> {
  const messages: (string | Uint8Array)[] = [];
  socket.on("message", (data: Uint8Array, isBinary: boolean) => {
    messages.push(isBinary ? new Uint8Array(data) : new TextDecoder().decode(data));
  });
  await once(socket, "close");
  return messages;
}

function socketTest(name: string, run: (api: RealApi, open: Open) => Promise<void>): void {
  Deno.test({ name, sanitizeOps: false, sanitizeResources: false, fn: () => withApi(run) });
}

socketTest("WebSocket: each event of a watch is one message", async (api, open) => {
  const socket = open(`${PODS}?watch=1&resourceVersion=0`, "t0ken", "base64.binary.k8s.io");
  const seen: string[] = [];
  const done = Promise.withResolvers<void>();
  socket.on("message", (data: Uint8Array, isBinary: boolean) => {
    assert.equal(isBinary, false);
    const { type, object } = JSON.parse(new TextDecoder().decode(data));
    seen.push(`${type} ${object.metadata.name}`);
    if (seen.length === 3) done.resolve();
  });
  await once(socket, "open");
  assert.equal(socket.protocol, "base64.binary.k8s.io");
  for (const name of ["a", "b"]) await api.ask("POST", PODS, podNamed(name));
  await api.ask("DELETE", `${PODS}/a?gracePeriodSeconds=0`);
  await done.promise;
  assert.deepEqual(seen, ["ADDED a", "ADDED b", "DELETED a"]);
  socket.close();
  await once(socket, "close");
});

socketTest("WebSocket: a log has binary messages, or base64 if requested", async (api, open) => {
  await api.ask("POST", PODS, podNamed("p"));
  const user = { name: "system:kube-scheduler", groups: [] };
  await api.server.port.bindMany(user, [{ namespace: "default", name: "p", nodeName: "n1" }]);
  const bytes = new TextEncoder().encode("héllo\n");
  const log = `${PODS}/p/log?follow=true`;
  assert.deepEqual(await messagesOf(open(log, "t0ken", "binary.k8s.io")), [bytes]);
  const [text] = await messagesOf(open(log, "t0ken", "base64.binary.k8s.io"));
  assert.equal(text, bytes.toBase64());
});

socketTest("WebSocket: an invalid token is rejected with an HTTP response", async (_api, open) => {
  const [wrong] = await once(open(`${PODS}?watch=1`, "wrong", "binary.k8s.io"), "error");
  assert.match(String(wrong), /401/);
  const [missing] = await once(open(`${PODS}/none/log`, "t0ken", "binary.k8s.io"), "error");
  assert.match(String(missing), /404/);
});
