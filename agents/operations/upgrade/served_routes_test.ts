import assert from "node:assert/strict";
import { MemoryApi } from "../../../tests/fakes/memory_api.ts";
import { CONTROLLER } from "../../addons/ingress/plan/classes.ts";
import { EXTERNAL_NAMES_LABEL } from "../../addons/ingress/plan/external_names.ts";
import { GATEWAY_RESOURCES } from "../../addons/ingress/plan/gateway/types.ts";
import { ingressClasses, ingresses, namespaces, services } from "../../api/resources.ts";
import { ManualClock } from "../../machine/manual_clock.ts";
import type { StartupError } from "../../machine/startup_error.ts";
import { checkServedRoutes } from "./served_routes.ts";

const ALIAS = { type: "ExternalName", externalName: "bucket.example" };

const ingress = ({ annotations = {}, className = "balsa", hasAddress = true } = {}) => ({
  resource: ingresses,
  metadata: { namespace: "shop", name: "site", annotations },
  spec: {
    ingressClassName: className,
    defaultBackend: { service: { name: "alias", port: { number: 80 } } },
  },
  status: { loadBalancer: { ingress: hasAddress ? [{ ip: "192.0.2.1" }] : [] } },
});

const route = ({ controllerName = CONTROLLER, resolved = "True", weight = 1 } = {}) => ({
  resource: GATEWAY_RESOURCES.tcproutes,
  metadata: { namespace: "edge", name: "site" },
  spec: { rules: [{ backendRefs: [{ namespace: "shop", name: "alias", port: 80, weight }] }] },
  status: {
    parents: [{
      controllerName,
      conditions: [
        { type: "Accepted", status: "True" },
        { type: "ResolvedRefs", status: resolved },
      ],
    }],
  },
});

/** @returns the advice of the refusal; null if the upgrade continues */
async function adviceFor(
  { resource, ...user }: ReturnType<typeof ingress | typeof route>,
  { labels = {}, spec = ALIAS as object } = {},
): Promise<string | null> {
  const client = new MemoryApi(new ManualClock()).client();
  await client.create(namespaces, { metadata: { name: "shop", labels } });
  await client.create(ingressClasses, {
    metadata: { name: "balsa" },
    spec: { controller: CONTROLLER },
  });
  await client.create(services, { metadata: { namespace: "shop", name: "alias" }, spec });
  await client.create(services, { metadata: { namespace: "other", name: "alias" }, spec: ALIAS });
  await client.create(resource, user);
  return await checkServedRoutes(client).then(() => null, (error: StartupError) => error.advice);
}

Deno.test("an upgrade stops at a served route to an ExternalName, until that is allowed", async () => {
  for (const user of [ingress(), route(), route({ resolved: "False" })]) {
    assert.match(
      await adviceFor(user) ?? "",
      /label namespace shop balsa.dev\/allow-external-names=true$/,
    );
    assert.equal(await adviceFor(user, { labels: { [EXTERNAL_NAMES_LABEL]: "true" } }), null);
    assert.equal(await adviceFor(user, { spec: { type: "ClusterIP" } }), null);
    assert.equal(await adviceFor(user, { spec: { ...ALIAS, externalName: "localhost" } }), null);
  }
});

Deno.test("an upgrade continues if Balsa does not serve such a route now", async () => {
  const users = [
    ingress({ className: "traefik" }),
    ingress({ hasAddress: false }),
    ingress({
      annotations: { "nginx.ingress.kubernetes.io/permanent-redirect": "https://new.example" },
    }),
    route({ controllerName: "traefik.io/gateway-controller" }),
    route({ weight: 0 }),
  ];
  for (const user of users) assert.equal(await adviceFor(user), null);
});
