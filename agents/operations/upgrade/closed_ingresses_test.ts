import assert from "node:assert/strict";
import { MemoryApi } from "../../../tests/fakes/memory_api.ts";
import { ingressClasses, ingresses, services } from "../../api/resources.ts";
import { ManualClock } from "../../machine/manual_clock.ts";
import { describeClosedIngresses } from "./closed_ingresses.ts";

Deno.test("an upgrade names the served Ingresses that another controller's annotation closes", async () => {
  const client = new MemoryApi(new ManualClock()).client();
  const spec = { controller: "balsa.dev/ingress" };
  await client.create(ingressClasses, { metadata: { name: "balsa" }, spec });
  const add = (name: string, ingressClassName: string, more = {}) =>
    client.create(ingresses, {
      metadata: { namespace: "shop", name, annotations: { "konghq.com/plugins": "a", ...more } },
      spec: { ingressClassName },
    });
  await add("foreign", "kong");
  await add("accepted", "balsa", { "balsa.dev/serve-without": "konghq.com/plugins" });
  assert.deepEqual(await describeClosedIngresses(client), []);
  await add("admin", "balsa");
  const lines = await describeClosedIngresses(client);
  assert.deepEqual(lines.slice(1, -1), ["  shop/admin: konghq.com/plugins"]);
  const prefix = "nginx.ingress.kubernetes.io";
  const annotations = { [`${prefix}/use-regex`]: "true", [`${prefix}/auth-type`]: "basic" };
  await client.create(ingresses, {
    metadata: { namespace: "shop", name: "pattern", annotations },
    spec: { ingressClassName: "balsa", rules: [{ http: { paths: [{ path: "/a(?!b)" }] } }] },
  });
  assert.match((await describeClosedIngresses(client))[0], /shop\/pattern: the pattern/);
  const metadata = { namespace: "shop", name: "api" };
  await client.create(services, {
    metadata: { ...metadata, annotations: { "haproxy.org/allow-list": "10.0.0.1" } },
  });
  await client.create(ingresses, {
    metadata,
    spec: { ingressClassName: "balsa", defaultBackend: { service: { name: "api" } } },
  });
  assert.match((await describeClosedIngresses(client)).join(), /shop\/api: Service api: haproxy/);
});
