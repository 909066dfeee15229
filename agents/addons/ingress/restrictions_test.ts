/** Tests of what the proxy refuses to publish, over real sockets, and of the reports about it. */
import assert from "node:assert/strict";
import { request } from "node:http";
import { freePort } from "../../../tests/free_port.ts";
import {
  allowExternalNames,
  eventsOf,
  HOST,
  NAMESPACE,
  pathTo,
  route,
  serve,
  startBackend,
  withIngress,
  type World,
} from "../../../tests/fakes/ingress_world.ts";
import { untilPasses } from "../../../tests/until.ts";
import type { KubeObject } from "../../api/meta.ts";
import { customResourceDefinitions, namespaces, services } from "../../api/resources.ts";
import type { Client } from "../../client/client.ts";
import { observeRefusals } from "../../operations/status/refusals.ts";
import { GATEWAY_RESOURCES, type GatewayPlural, GROUP } from "./plan/gateway/types.ts";

const HTTP = { name: "http", port: 80, protocol: "HTTP" };

async function defineGateways(client: Client): Promise<void> {
  for (const [plural, { version }] of Object.entries(GATEWAY_RESOURCES)) {
    await client.create(customResourceDefinitions, {
      metadata: { name: `${plural}.${GROUP}` },
      spec: { versions: [{ name: version, served: true }] },
      status: { conditions: [{ type: "Established", status: "True" }] },
    } as KubeObject);
  }
  const spec = { controllerName: "balsa.dev/ingress" };
  await client.create(GATEWAY_RESOURCES.gatewayclasses, { metadata: { name: "balsa" }, spec });
}

async function makeGateway(client: Client, name: string, spec: object): Promise<void> {
  const metadata = { name, namespace: NAMESPACE };
  await client.create(GATEWAY_RESOURCES.gateways, {
    metadata,
    spec: { gatewayClassName: "balsa", ...spec },
  });
}

/** A route with the name of its Service. */
async function makeRoute(
  client: Client,
  plural: GatewayPlural,
  [gateway, name]: readonly [gateway: string, service: string],
  hostnames?: readonly string[],
): Promise<void> {
  const rules = [{ backendRefs: [{ name, port: 80 }] }];
  const spec = { parentRefs: [{ name: gateway }], hostnames, rules };
  await client.create(GATEWAY_RESOURCES[plural], {
    metadata: { name, namespace: NAMESPACE },
    spec,
  });
}

/** @returns the backend that responds, or the proxy's own status */
function ask({ ingress }: World, host: string, more: object = {}): Promise<string> {
  const place = { hostname: HOST, port: ingress.state().httpPort, agent: false, ...more };
  return new Promise((resolve, reject) => {
    request({ ...place, headers: { host } }, (response) => {
      const { headers, statusCode } = response;
      response.resume().on("end", () => resolve(String(headers["x-backend"] ?? statusCode)));
    }).on("error", reject).end();
  });
}

/** Waits until `balsa status` has these objects. @returns its messages */
async function untilRefused(client: Client, expected: readonly string[]): Promise<string[]> {
  let texts: string[] = [];
  await untilPasses(async () => {
    texts = (await observeRefusals(client)).map(({ what }) => what);
    assert.deepEqual(texts.map((text) => text.split(" ", 2).join(" ")), expected);
  });
  return texts;
}

Deno.test("no kind of route uses an ExternalName unless its namespace has the label", () =>
  withIngress(
    async (world) => {
      const { client, logged } = world;
      const ports = ["TCP", "UDP"].map((protocol) => ({ name: protocol, port: 80, protocol }));
      const spec = { type: "ExternalName", externalName: HOST, ports };
      await client.create(services, { metadata: { namespace: NAMESPACE, name: "alias" }, spec });
      const streams = ["TLS", "TCP", "UDP"].map((protocol) => ({
        name: protocol,
        protocol,
        port: freePort(),
        ...protocol === "TLS" && { tls: { mode: "Passthrough" } },
      }));
      await makeGateway(client, "main", { listeners: [HTTP, ...streams] });
      for (const plural of ["httproutes", "tlsroutes", "tcproutes", "udproutes"] as const) {
        await makeRoute(client, plural, ["main", "alias"]);
      }
      const rules = [{ host: "rule.test", http: { paths: [pathTo("alias")] } }];
      await route(client, "alias", { spec: { rules } });
      const all = ["Ingress", "HTTPRoute", "TLSRoute", "TCPRoute", "UDPRoute"].map((kind) =>
        `${kind} shop/alias`
      );
      const advice =
        /ExternalName.*kubectl label namespace shop balsa.dev\/allow-external-names=true/;
      for (const text of await untilRefused(client, all)) assert.match(text, advice);
      await untilPasses(async () => assert.match((await eventsOf(client)).join(), advice));
      const responses = async () => [await ask(world, "rule.test"), await ask(world, "route.test")];
      assert.deepEqual([await responses(), logged], [["500", "500"], []]);
      await allowExternalNames(client);
      await untilRefused(client, []);
      // The name is resolved now; loopback stays closed.
      assert.deepEqual(await responses(), ["502", "502"]);
      await client.update(namespaces, { metadata: { name: NAMESPACE } });
      await untilRefused(client, all);
      assert.deepEqual(await responses(), ["500", "500"]);
    },
    {},
    defineGateways,
  ));

Deno.test("hand-written EndpointSlices are served until their Service becomes an ExternalName", async () => {
  const backend = await startBackend("web");
  await withIngress(async (world) => {
    const { client, logged } = world;
    await serve(client, "web", [backend.port]);
    await route(client, "web", { spec: { rules: [{ http: { paths: [pathTo("web")] } }] } });
    assert.equal(await ask(world, "a"), "web");
    const spec = { type: "ExternalName", externalName: HOST };
    await client.update(services, { metadata: { namespace: NAMESPACE, name: "web" }, spec });
    assert.match(await ask(world, "a"), /^50[03]$/);
    await untilRefused(client, ["Ingress shop/web"]);
    assert.doesNotMatch(logged.join(), /has the address/);
  });
  await backend.close();
});
