/**
 * Tests of the proxy subresources: pods, services by name and port, and nodes; responses with a
 * length, in chunks, without either, and invalid ones.
 */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { duplexPair } from "node:stream";
import { podNamed, startRealApi, type TestResponse } from "../../../../tests/fakes/api_server.ts";
import type { ByteDuplex, KubeletPort } from "../../interfaces.ts";

const none = () => Promise.reject(new Error("not here"));
const encode = (text: string) => new TextEncoder().encode(text);

const PODS = "/api/v1/namespaces/default/pods";
const CHUNKED =
  "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nTransfer-Encoding: chunked\r\n\r\n" +
  "5\r\nhello\r\n1;x=y\r\n \r\n5\r\nworld\r\n0\r\n\r\n";

/** Responds by the request's path, and records the requests. */
function webServer(requests: string[]): KubeletPort {
  const responses: Record<string, string> = {
    "/": "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 4\r\n\r\nhome",
    "/chunks?a=b": CHUNKED,
    "/open": "HTTP/1.0 200 OK\r\n\r\nuntil the end",
    "/moved": "HTTP/1.1 302 Found\r\nLocation: /else\r\nContent-Length: 0\r\n\r\n",
    "/echo":
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 201 Created\r\nX-A: b\r\nContent-Length: 0\r\n\r\n",
    "/bad": "SSH-2.0\r\n\r\n",
  };
  return {
    logs: none,
    exec: none,
    attach: none,
    portForward: none,
    connectPod(request, port): Promise<ByteDuplex> {
      if (port === 1) return Promise.reject(new Error("connection refused"));
      const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
      const response = writable.getWriter();
      const sink = new WritableStream<Uint8Array>(
        {
          async write(bytes) {
            const text = new TextDecoder().decode(bytes);
            if (!text.includes(" HTTP/1.1\r\n")) return;
            const [method, path] = text.split(" ");
            requests.push(`${request.pod.metadata.name}:${port} ${method} ${path}`);
            for (const piece of responses[path].match(/[^]{1,7}/g)!) {
              await response.write(encode(piece)).catch(() => {});
            }
            await response.close().catch(() => {});
          },
        },
        { highWaterMark: 10 },
      );
      return Promise.resolve({ readable, writable: sink });
    },
  };
}

function headerOf({ response: { headers } }: TestResponse, name: string): string[] {
  return headers.filter((_, i) => i % 2 === 1 && headers[i - 1] === name);
}

async function bodyOf(response: TestResponse): Promise<string> {
  const { body } = response.response;
  if (body.kind !== "stream") return response.text;
  let text = "";
  for await (const bytes of body.stream) text += new TextDecoder().decode(bytes);
  return text;
}

Deno.test("proxy: HTTP to pods and services is forwarded through their kubelets", async () => {
  const requests: string[] = [];
  const api = await startRealApi({ kubelets: webServer(requests) });
  const get = (url: string) => api.ask("GET", url);
  try {
    const pod = podNamed("p");
    const ports = [{ name: "http", containerPort: 8080 }];
    await api.ask("POST", PODS, {
      ...pod,
      spec: { containers: [{ ...pod.spec.containers[0], ports }] },
    });
    const unbound = await get(`${PODS}/p/proxy/`);
    assert.match(unbound.json.message, /pod p does not have a host assigned/);
    const scheduler = { name: "system:kube-scheduler", groups: [] };
    await api.server.port.bindMany(scheduler, [{
      namespace: "default",
      name: "p",
      nodeName: "n1",
    }]);

    const bare = await get(`${PODS}/p/proxy?a=b`);
    assert.deepEqual([bare.status, headerOf(bare, "location")], [301, [`${PODS}/p/proxy/?a=b`]]);
    const home = await get(`${PODS}/p/proxy/`);
    assert.equal(home.response.contentType, "text/html");
    assert.equal(await bodyOf(home), "home");
    assert.equal(await bodyOf(await get(`${PODS}/http:p:http/proxy/chunks?a=b`)), "hello world");
    assert.equal(await bodyOf(await get(`${PODS}/p:9/proxy/open`)), "until the end");
    const moved = await get(`${PODS}/p/proxy/moved`);
    assert.deepEqual(headerOf(moved, "location"), [`${PODS}/p/proxy/else`]);
    const posted = await api.ask("POST", `${PODS}/p/proxy/echo`, "data");
    assert.equal(posted.status, 201);
    assert.deepEqual(headerOf(posted, "x-a"), ["b"]);
    assert.deepEqual(requests, [
      "p:8080 GET /",
      "p:8080 GET /chunks?a=b",
      "p:9 GET /open",
      "p:8080 GET /moved",
      "p:8080 POST /echo",
    ]);
    const failures = [
      [`${PODS}/p:1/proxy/`, 503, /error trying to reach service: connection refused/],
      [`${PODS}/p/proxy/bad`, 503, /Expected HTTP/],
      [`${PODS}/none/proxy/`, 404, /pods "none" not found/],
      [`${PODS}/ftp:p:21/proxy/`, 400, /invalid pod request "ftp:p:21"/],
      [`${PODS}/p:wrong/proxy/`, 400, /has no port "wrong"/],
    ] as const;
    for (const [url, code, message] of failures) {
      const response = await get(url);
      assert.equal(response.status, code, url);
      assert.match(response.json.message, message);
    }

    const services = "/api/v1/namespaces/default/services";
    await api.ask("POST", services, { metadata: { name: "web" }, spec: { ports: [{ port: 80 }] } });
    const empty = await get(`${services}/web/proxy/`);
    assert.equal(empty.json.message, 'no endpoints available for service "web"');
    await api.ask("POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", {
      metadata: { name: "web-1", labels: { "kubernetes.io/service-name": "web" } },
      addressType: "IPv4",
      endpoints: [{
        addresses: ["10.0.0.1"],
        conditions: { ready: true },
        targetRef: { kind: "Pod", namespace: "default", name: "p" },
      }],
      ports: [{ name: "", port: 8080, protocol: "TCP" }],
    });
    for (const name of ["web", "web:80", "http:web:80"]) {
      assert.equal(await bodyOf(await get(`${services}/${name}/proxy/`)), "home");
    }
    assert.match(
      (await get(`${services}/web:81/proxy/`)).json.message,
      /no service port "81" found/,
    );
  } finally {
    await api.close();
  }
});

Deno.test("proxy: a node's proxy reaches its kubelet, with permission", async () => {
  const requests: unknown[] = [];
  const kubelets: KubeletPort = {
    ...webServer([]),
    connect(name, _node, port) {
      requests.push([name, port]);
      const [client, served] = duplexPair();
      const server = createServer((request, response) => response.end(`kubelet ${request.url}`));
      server.emit("connection", Object.assign(served, { setTimeout: () => {} }));
      return Promise.resolve(Object.assign(client, { setTimeout: () => {} }));
    },
  };
  const api = await startRealApi({ kubelets });
  try {
    await api.ask("POST", "/api/v1/nodes", { metadata: { name: "n1" } });
    const get = (path: string) => api.ask("GET", `/api/v1/nodes/${path}`);
    assert.equal(
      await bodyOf(await get("n1/proxy/stats/summary?a=b")),
      "kubelet /stats/summary?a=b",
    );
    assert.equal(await bodyOf(await get("n1:9100/proxy/")), "kubelet /");
    assert.equal(
      await bodyOf(await get("n1:10250/proxy/")),
      "kubelet /",
      "the kubelet's usual port",
    );
    assert.deepEqual(requests, [["n1", undefined], ["n1", 9100], ["n1", undefined]]);
    assert.equal((await get("none/proxy/healthz")).status, 404);
    assert.equal((await get("n1:x/proxy/healthz")).status, 400);
    const user = { name: "ann", groups: ["system:authenticated"] };
    const refused = await api.ask("GET", "/api/v1/nodes/n1/proxy/pods", undefined, { user });
    assert.equal(refused.status, 403);
  } finally {
    await api.close();
  }
});

Deno.test("proxy: without a kubelet that relays, the server connects to no loopback address", async () => {
  const api = await startRealApi({
    kubelets: { ...webServer([]), connectPod: () => Promise.resolve(null) },
  });
  try {
    const pod = podNamed("p");
    await api.ask("POST", PODS, { ...pod, spec: { ...pod.spec, nodeName: "n1" } });
    assert.match((await api.ask("GET", `${PODS}/p/proxy/`)).json.message, /pod p has no address/);
    const { json } = await api.ask("GET", `${PODS}/p`);
    await api.ask("PUT", `${PODS}/p/status`, { ...json, status: { podIP: "127.0.0.1" } });
    assert.match((await api.ask("GET", `${PODS}/p/proxy/`)).json.message, /address not allowed/);
  } finally {
    await api.close();
  }
});
