/**
 * Reconciles the EndpointSlices of each Service with a selector.
 * Source: pkg/controller/endpointslice, k8s.io/endpointslice (v1.36).
 */
import { findCondition } from "../../api/conditions.ts";
import { semanticEqual } from "../../api/json_values.ts";
import { nodes, services } from "../../api/resources.ts";
import { objectKey, parseObjectKey } from "../../client/lister.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Action, Controller, PlanInput, View } from "../../runtime/controller.ts";
import type { Node, Pod, Service } from "../../api/types.ts";
import { controllerReference } from "../ownership.ts";
import { isReady } from "../pod_state.ts";
import {
  addressesOf,
  BACKENDS,
  familiesOf,
  type Family,
  hostnameOf,
  isReadyFor,
  isSelecting,
  labelsOfEndpoints,
  portsOf,
  selectedPods,
  SETTLE_MILLIS,
} from "./service_pods.ts";
import {
  type Endpoint,
  type EndpointGroup,
  EndpointGroups,
  endpointId,
  MANAGED_BY,
  OwnSlices,
  planSlices,
  SERVICE_NAME,
  type Slice,
} from "./slices.ts";
import { hintsNear, spread, wantsSpread, zoneShares } from "./topology_hints.ts";

const MANAGER = "endpointslice-controller.k8s.io";
const OWN_SLICES = new OwnSlices(MANAGER);
const ZONE = "topology.kubernetes.io/zone";
const CAPACITY = 100;
/** A pod may be known before its node. */
const NODE_WAIT_MILLIS = 1_000;
/** Index: services whose endpoints are spread over zones. */
const BY_SPREAD = "spread";
const SPREAD = "yes";

/**
 * The row of run.ts.
 * @param capacity most endpoints of a slice.
 */
export function endpointSliceController(capacity = CAPACITY): Controller {
  return {
    name: "endpoint-slice-controller",
    workers: 4,
    retries: { baseMillis: 1_000 },
    watches: [
      {
        resource: services,
        keysOf: (service) => [objectKey(service)],
        indexes: { [BY_SPREAD]: (service) => wantsSpread(service as Service) ? [SPREAD] : [] },
      },
      OWN_SLICES.watch,
      BACKENDS,
      {
        resource: nodes,
        keysOf: (_node, view) =>
          view.byIndex(services, { index: BY_SPREAD, value: SPREAD }).map(objectKey),
        ignoreUpdate: isSameShare,
        settleMillis: SETTLE_MILLIS,
      },
    ],
    plan: (key, input) => planEndpointSlices(key, input, capacity),
  };
}

function isSameShare(node: KubeObject, old: KubeObject): boolean {
  const fields = ({ metadata, status }: Node) => [
    metadata.labels?.[ZONE],
    findCondition(status?.conditions, "Ready")?.status,
    status?.allocatable?.cpu,
  ];
  return semanticEqual(fields(node as Node), fields(old as Node));
}

/** Plans one service. @param key `namespace/name`. */
function planEndpointSlices(key: string, { view }: PlanInput, capacity: number): Action[] {
  const service = view.get<Service>(services, parseObjectKey(key));
  // The garbage collector deletes the slices of a deleted Service.
  if (service === undefined || service.metadata.deletionTimestamp !== undefined) return [];
  if (!isSelecting(service)) return [];
  const slices = OWN_SLICES.of(key, view);
  const members = selectedPods(service, view);
  const isPlaced = ({ spec: { nodeName } }: Pod) =>
    !nodeName || view.get(nodes, { name: nodeName }) !== undefined;
  const placed = service.spec.publishNotReadyAddresses ? members : members.filter(isPlaced);
  const groups: EndpointGroup[] = [];
  const events: Action[] = [];
  for (const family of familiesOf(service)) {
    const found = groupsOf(service, { family, members: placed, view });
    const hinted = spreadOverZones(service, found, { slices, view });
    groups.push(...hinted.groups);
    events.push(...hinted.events);
  }
  const { namespace, name, uid = "" } = service.metadata;
  const actions = planSlices(groups, slices, {
    capacity,
    uid,
    metadata: {
      generateName: `${name}-`,
      namespace,
      labels: {
        ...labelsOfEndpoints(service),
        [SERVICE_NAME]: name!,
        [MANAGED_BY]: MANAGER,
      },
      ownerReferences: [controllerReference(services, service)],
    },
  });
  if (placed.length < members.length) {
    actions.push({ kind: "requeue", afterMillis: NODE_WAIT_MILLIS });
  }
  return [...actions, ...events];
}

interface Members {
  readonly family: Family;
  readonly members: readonly Pod[];
  readonly view: View;
}

/** The endpoints of one family; without any there is one empty group. */
function groupsOf(service: Service, { family, members, view }: Members): readonly EndpointGroup[] {
  const groups = new EndpointGroups();
  for (const pod of members) {
    const addresses = addressesOf(pod, family);
    if (addresses.length === 0) continue;
    const ports = portsOf(service, pod).map((port) => ({ ...port, name: port.name ?? "" }));
    groups.of(family, ports).push(endpointOf(service, pod, { addresses, view }));
  }
  return groups.all.length === 0 ? [{ family, ports: [], endpoints: [] }] : groups.all;
}

function endpointOf(
  service: Service,
  pod: Pod,
  at: { readonly addresses: readonly string[]; readonly view: View },
): Endpoint {
  const { namespace, name, uid } = pod.metadata;
  const { nodeName } = pod.spec;
  const hostname = hostnameOf(service, pod);
  const node = nodeName ? at.view.get<Node>(nodes, { name: nodeName }) : undefined;
  const zone = node?.metadata.labels?.[ZONE];
  const endpoint: Endpoint = {
    addresses: at.addresses,
    conditions: {
      ready: isReadyFor(service, pod),
      serving: isReady(pod),
      terminating: pod.metadata.deletionTimestamp !== undefined,
    },
    ...(hostname === undefined ? {} : { hostname }),
    targetRef: { kind: "Pod", namespace, name, uid },
    ...(nodeName ? { nodeName } : {}),
    ...(zone ? { zone } : {}),
  };
  const hints = wantsSpread(service)
    ? undefined
    : hintsNear(endpoint, service.spec.trafficDistribution);
  return hints === undefined ? endpoint : { ...endpoint, hints };
}

/** Hints for the endpoints of one IP family, if the Service's annotation requests them. */
function spreadOverZones(
  service: Service,
  groups: readonly EndpointGroup[],
  { slices, view }: { readonly slices: readonly Slice[]; readonly view: View },
): { readonly groups: readonly EndpointGroup[]; readonly events: readonly Action[] } {
  const [{ family }] = groups;
  const before = new Map(
    slices.filter(({ addressType }) => addressType === family)
      .flatMap(({ endpoints }) => endpoints ?? [])
      .flatMap((one): [string, string][] => {
        const zone = one.hints?.forZones?.[0]?.name;
        return zone === undefined ? [] : [[endpointId(one), zone]];
      }),
  );
  if (!wantsSpread(service)) return { groups, events: [] };
  const eventOf = (type: "Normal" | "Warning", reason: string, message: string): Action[] => [{
    kind: "event",
    about: service,
    type,
    reason,
    message: `${message}, addressType: ${family}`,
  }];
  const ready = groups.flatMap(({ endpoints }) => endpoints).filter((one) => one.conditions.ready);
  const outcome = spread(ready, zoneShares(view.list<Node>(nodes)), before);
  if (outcome.kind === "impossible") {
    return { groups, events: eventOf("Warning", "TopologyAwareHintsDisabled", outcome.message) };
  }
  const hinted = groups.map((group) => ({
    ...group,
    endpoints: group.endpoints.map((endpoint) => {
      const name = endpoint.conditions.ready ? outcome.zones.get(endpointId(endpoint)) : undefined;
      return name === undefined ? endpoint : { ...endpoint, hints: { forZones: [{ name }] } };
    }),
  }));
  const message = "Topology Aware Hints has been enabled";
  const events = before.size > 0 ? [] : eventOf("Normal", "TopologyAwareHintsEnabled", message);
  return { groups: hinted, events };
}
