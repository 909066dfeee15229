/**
 * The cluster's routes, planned again when one of their objects changes: a routing table,
 * certificates, and reports to the owners.
 */
import { isConditionTrue } from "../../api/conditions.ts";
import { equalJson } from "../../api/json_values.ts";
import type { CustomResourceDefinition } from "../../api/kinds/extensions/custom_resource_definition.ts";
import type { KubeObject } from "../../api/meta.ts";
import {
  customResourceDefinitions,
  ingressClasses,
  ingresses,
  namespaces,
  secrets,
  services,
} from "../../api/resources.ts";
import type { Ingress, IngressClass, Secret, Service } from "../../api/types.ts";
import type { Clock } from "../../machine/clock.ts";
import type { Client } from "../../client/client.ts";
import type { Change } from "../../client/informer.ts";
import type { InformerSet } from "../../client/informer_set.ts";
import { objectKey } from "../../client/lister.ts";
import { FollowedConfigMaps } from "./follow_config_maps.ts";
import { planGateways, type PlannedGateways } from "./plan/gateway/plan_gateways.ts";
import {
  GATEWAY_RESOURCES,
  type GatewayPlural,
  GROUP,
  ROUTE_PLURALS,
  type RouteObject,
} from "./plan/gateway/types.ts";
import type { Planned } from "./plan/plan_ingress.ts";
import type { SecretOf } from "./plan/planned.ts";
import { CONTROLLER, type PlannedTable, planTable } from "./plan/plan_table.ts";

export interface RoutesOptions {
  readonly client: Client;
  readonly clock: Clock;
  /** Addresses of the proxy in statuses. */
  readonly addresses: readonly string[];
  /** Those that listeners of gateways may name. */
  readonly ports: () => { readonly HTTP: readonly number[]; readonly HTTPS: readonly number[] };
  /** Why ports of listeners could not be opened, by `socketKey`. */
  readonly portProblems: ReadonlyMap<string, string>;
  readonly planned: (
    table: PlannedTable,
    secretOf: SecretOf,
    streams: PlannedGateways["streams"],
  ) => void;
}

/** Combines simultaneous changes into one table. */
const GATHER_MILLIS = 10;
/**
 * Another controller can change a status; ingress-nginx clears those that it served when it stops.
 * If two controllers want different statuses, each corrects the other at this interval.
 */
const REPAIR_MILLIS = 10_000;
const NO_GATEWAYS: PlannedGateways = { routes: [], streams: [], certificates: [], statuses: [] };

/** @param informers of the component, not yet started */
export function followRoutes(
  informers: InformerSet,
  options: RoutesOptions,
): { plan(): void; planSoon(): void; stop(): void } {
  const ingressInformer = informers.of<Ingress>(ingresses);
  const classInformer = informers.of<IngressClass>(ingressClasses);
  const secretInformer = informers.of<Secret>(secrets);
  /** Secrets that the last table refers to, existing or not. */
  let wanted = new Set<string>();
  const secretOf: SecretOf = (namespace, name) => {
    wanted.add(`${namespace}/${name}`);
    return secretInformer.lister.get({ namespace, name });
  };
  const known = new WeakMap<Ingress, Planned>();
  let cancel: (() => void) | null = null;
  const plan = () => {
    cancel?.();
    cancel = null;
    wanted = new Set();
    const gateways = followed.plan(secretOf);
    const input = {
      ingresses: ingressInformer.lister.list(),
      classes: classInformer.lister.list(),
      secretOf,
      known,
      addresses: options.addresses,
    };
    options.planned(planTable(input, gateways), secretOf, gateways.streams);
  };
  const planSoon = () => {
    const isSynced = [ingressInformer, classInformer, secretInformer].every((one) => one.hasSynced);
    if (isSynced) cancel ??= options.clock.after(GATHER_MILLIS, plan);
  };
  let cancelRepair: (() => void) | null = null;
  const planAfter = (changes: readonly Change<KubeObject>[]) => {
    if (changes.some(isNews)) return planSoon();
    cancelRepair ??= options.clock.after(REPAIR_MILLIS, () => {
      cancelRepair = null;
      planSoon();
    });
  };
  const followed = followGateways(informers, options, { planAfter, planSoon });
  ingressInformer.addHandler(planAfter);
  classInformer.addHandler(planSoon);
  secretInformer.addHandler((changes) => {
    if (changes.some(({ object }) => wanted.has(objectKey(object)))) planSoon();
  });
  const stop = () => {
    cancel?.();
    cancelRepair?.();
    followed.stop();
  };
  return { plan, planSoon, stop };
}

/** Most status changes are this controller's own. */
function isNews({ object, old }: Change<KubeObject>): boolean {
  const { annotations, generation } = object.metadata;
  return old === undefined || generation === undefined || generation !== old.metadata.generation ||
    !equalJson(annotations, old.metadata.annotations);
}

interface Planner {
  readonly planAfter: (changes: readonly Change<KubeObject>[]) => void;
  readonly planSoon: () => void;
}

/** Follows the kinds of Gateway API as long as the cluster has them. @returns those that it has */
function followKinds(
  informers: InformerSet,
  { planAfter, planSoon }: Planner,
): ReadonlySet<GatewayPlural> {
  const definitions = informers.of<CustomResourceDefinition>(customResourceDefinitions);
  const known = new Set<GatewayPlural>();
  definitions.addHandler(() => {
    for (const plural of Object.keys(GATEWAY_RESOURCES) as GatewayPlural[]) {
      const resource = GATEWAY_RESOURCES[plural];
      const definition = definitions.lister.get({ name: `${plural}.${GROUP}` });
      const isServed = definition !== undefined && isEstablished(definition, resource.version);
      if (isServed === known.has(plural)) continue;
      if (isServed) {
        known.add(plural);
        const informer = informers.of(resource);
        informer.addHandler(planAfter);
        void informer.whenSynced().then(planSoon);
      } else {
        known.delete(plural);
        informers.drop(resource);
        planSoon();
      }
    }
  });
  return known;
}

function followGateways(
  informers: InformerSet,
  { addresses, client, clock, portProblems, ports }: RoutesOptions,
  { planAfter, planSoon }: Planner,
): { plan(secretOf: SecretOf): PlannedGateways; stop(): void } {
  const serviceInformer = informers.of<Service>(services);
  const namespaceInformer = informers.of(namespaces);
  const configMaps = new FollowedConfigMaps({ client, clock }, planSoon);
  const known = followKinds(informers, { planAfter, planSoon });
  /**
   * Until the Services and Gateways of all routes are loaded, routes would return and report
   * errors.
   */
  let planned = NO_GATEWAYS;
  const isSynced = () =>
    [serviceInformer, namespaceInformer, ...[...known].map(gatewayInformer)]
      .every((one) => one.hasSynced);
  const gatewayInformer = (plural: GatewayPlural) => informers.of(GATEWAY_RESOURCES[plural]);
  const relevant = (changes: readonly Change[]) => {
    if (known.has("gateways") && changes.some(isNews)) planSoon();
  };
  serviceInformer.addHandler(relevant);
  namespaceInformer.addHandler(relevant);
  const listOf = <T extends KubeObject>(plural: GatewayPlural) =>
    (informers.find(GATEWAY_RESOURCES[plural])?.lister.list() ?? []) as readonly T[];
  return {
    plan(secretOf) {
      if (!known.has("gateways") || !known.has("gatewayclasses")) return planned = NO_GATEWAYS;
      if (!isSynced()) return planned;
      planned = planGateways({
        controllerName: CONTROLLER,
        classes: listOf("gatewayclasses"),
        gateways: listOf("gateways"),
        listenerSets: listOf("listenersets"),
        routes: Object.fromEntries(
          Object.entries(ROUTE_PLURALS).map((
            [kind, plural],
          ) => [kind, listOf<RouteObject>(plural)]),
        ),
        policies: listOf("backendtlspolicies"),
        grants: listOf("referencegrants"),
        ports: ports(),
        addresses,
        nowMillis: clock.nowMillis(),
        portProblems,
        secretOf,
        configMapOf: (namespace, name) => configMaps.get(namespace, name),
        serviceOf: (namespace, name) => serviceInformer.lister.get({ namespace, name }),
        labelsOf: (name) => namespaceInformer.lister.get({ name })?.metadata.labels,
      });
      configMaps.sweep();
      return planned;
    },
    stop: () => configMaps.sweep(),
  };
}

function isEstablished({ spec, status }: CustomResourceDefinition, version: string): boolean {
  return spec?.versions.some((one) => one.name === version && one.served) === true &&
    isConditionTrue(status?.conditions, "Established");
}
