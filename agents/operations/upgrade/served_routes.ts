/**
 * Stops an upgrade from 1.4.0 that would close routes which are in use. Servers are upgraded before
 * the nodes that serve the routes, so the upgrade undoes itself while these still work.
 */
import { CONTROLLER, isOurs } from "../../addons/ingress/plan/classes.ts";
import {
  allowsExternalNames,
  EXTERNAL_NAMES_LABEL,
} from "../../addons/ingress/plan/external_names.ts";
import { GATEWAY_RESOURCES, ROUTE_PLURALS } from "../../addons/ingress/plan/gateway/types.ts";
import { isLocalName } from "../../addons/ingress/plan/local_addresses.ts";
import { planIngress } from "../../addons/ingress/plan/plan_ingress.ts";
import { isConditionTrue } from "../../api/conditions.ts";
import { append } from "../../api/lists.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { ingressClasses, ingresses, namespaces, services } from "../../api/resources.ts";
import { nullIfNotFound } from "../../api/status.ts";
import type { Ingress, IngressClass, Service } from "../../api/types.ts";
import type { Client } from "../../client/client.ts";
import { objectKey } from "../../client/lister.ts";
import { StartupError } from "../../machine/startup_error.ts";

/** Errors: rejects with StartupError if a served route has an ExternalName that is not allowed. */
export async function checkServedRoutes(client: Client): Promise<void> {
  const list = async <T extends KubeObject>(resource: Resource): Promise<readonly T[]> =>
    (await client.list<T>(resource).catch(nullIfNotFound))?.items ?? [];
  const classes = await list<IngressClass>(ingressClasses);
  const backends = (await list<Ingress>(ingresses)).flatMap((one) =>
    backendsOfIngress(one, classes)
  );
  for (const plural of Object.values(ROUTE_PLURALS)) {
    append(backends, (await list(GATEWAY_RESOURCES[plural])).flatMap(backendsOfRoute));
  }
  const used = new Set(backends);
  const allowed = (await list(namespaces)).filter(allowsExternalNames).map(objectKey);
  const closed = (await list<Service>(services)).filter((one) =>
    one.spec.type === "ExternalName" && used.has(objectKey(one)) &&
    !allowed.includes(one.metadata.namespace!) && !isLocalName(one.spec.externalName ?? "")
  );
  if (closed.length === 0) return;
  const names = [...new Set(closed.map(({ metadata }) => metadata.namespace))].join(" ");
  throw new StartupError(
    `this release would close the routes to ExternalName Services, such as ${objectKey(closed[0])}`,
    `delete those routes, or allow them: kubectl label namespace ${names} ${EXTERNAL_NAMES_LABEL}=true`,
  );
}

/** @returns the keys of its Services; none unless Balsa serves it now */
function backendsOfIngress(ingress: Ingress, classes: readonly IngressClass[]): readonly string[] {
  if (!isOurs(ingress, classes) || !ingress.status?.loadBalancer?.ingress?.length) return [];
  return planIngress(ingress, () => undefined).routes
    .flatMap(({ backends, policy }) => policy.redirect ? [] : backends)
    .flatMap(({ backend }) => backend ? `${backend.namespace}/${backend.service}` : []);
}

/** @returns the same for a route of a Gateway, which is served also if some backends are missing */
function backendsOfRoute({ metadata, spec, status }: KubeObject): readonly string[] {
  const parents: readonly KubeObject["status"][] = status?.parents ?? [];
  const isServed = parents.some(({ conditions, controllerName }) =>
    controllerName === CONTROLLER && isConditionTrue(conditions, "Accepted")
  );
  const rules: readonly KubeObject["spec"][] = isServed ? spec.rules ?? [] : [];
  return rules.flatMap(({ backendRefs = [] }) => backendRefs).filter(({ weight }) => weight !== 0)
    .map(({ name, namespace = metadata.namespace }) => `${namespace}/${name}`);
}
