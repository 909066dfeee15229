/** Tests of lifecycle hooks over HTTP. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { fakeRuntime } from "../../tests/fakes/container_runtime.ts";
import { runHook } from "./hooks.ts";

Deno.test("a hook with HTTPS for a server without TLS is repeated with HTTP, without credentials", async () => {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    requests.push(`${request.url} ${request.headers.authorization} ${request.headers["x-a"]}`);
    response.writeHead(500).end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  const fallbacks: string[] = [];
  const httpHeaders = [{ name: "Authorization", value: "secret" }, { name: "X-A", value: "b" }];
  await runHook(
    { httpGet: { port, path: "/stop", scheme: "HTTPS", httpHeaders } },
    {
      containerId: "c0",
      container: { name: "c" },
      podIP: "127.0.0.1",
      runtime: fakeRuntime(() => {}),
      signal: new AbortController().signal,
      onHttpFallback: (message) => void fallbacks.push(message),
    },
  );
  server.close();
  assert.deepEqual(requests, ["/stop undefined b"]);
  assert.deepEqual(fallbacks, [
    `request to HTTPS lifecycle hook 127.0.0.1:${port} got HTTP response, retry with HTTP succeeded`,
  ]);
});
