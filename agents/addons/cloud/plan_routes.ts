/**
 * Maintains a route to each node's pod range, and the node's NetworkUnavailable condition, every 10
 * s.
 * Source: k8s.io/cloud-provider/controllers/route (v1.36): every 10 s.
 */
import { findCondition, setCondition } from "../../api/conditions.ts";
import { contains, parseBlock } from "../../api/ip.ts";
import { nodes } from "../../api/resources.ts";
import { formatTime } from "../../api/time.ts";
import type { Node } from "../../api/types.ts";
import type { Action, Call, Controller, PlanInput } from "../../runtime/controller.ts";
import { statusWrite } from "../../runtime/status_write.ts";
import type { Route, Routes } from "./provider.ts";
import { applyRoutes, type RouteChanges, type RouteProblem } from "./apply_routes.ts";

const POLL_MILLIS = 10_000;
/** One key for all routes. */
const KEY = "all";
const CONDITION = "NetworkUnavailable";

type RouteCall = { readonly kind: "list" } | ({ readonly kind: "apply" } & RouteChanges);

/**
 * The controller of a provider's routes.
 * @param clusterCidrs ranges of pod addresses; routes outside of them are not changed
 */
export function routeController(routes: Routes, clusterCidrs: readonly string[]): Controller {
  return {
    name: "route-controller",
    workers: 1,
    watches: [{
      resource: nodes,
      keysOf: () => [KEY],
      ignoreUpdate: (node, old) => node.spec?.podCIDR === old.spec?.podCIDR,
      settleMillis: 100,
    }],
    plan: (_key, input) => planRoutes(input, clusterCidrs),
    call: (call: RouteCall) => call.kind === "list" ? routes.list() : applyRoutes(routes, call),
  };
}

function planRoutes(input: PlanInput, clusterCidrs: readonly string[]): readonly Action[] {
  const all = input.view.list<Node>(nodes)
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const list: Call<RouteCall, readonly Route[]> = {
    kind: "call",
    request: { kind: "list" },
    next: (known) => {
      const wanted = all.flatMap(({ metadata, spec }) =>
        (spec?.podCIDRs ?? []).map((cidr) => ({ node: metadata.name!, cidr }))
      );
      const apply: Call<RouteCall, readonly RouteProblem[]> = {
        kind: "call",
        request: {
          kind: "apply",
          deleted: known.filter((route) =>
            isOurs(route, clusterCidrs) && !wanted.some((one) => isSame(one, route))
          ),
          created: wanted.filter((route) => !known.some((one) => isSame(one, route))),
        },
        next: (problems) => all.flatMap((node) => reportRoutes(node, problems, input.nowMillis)),
      };
      return [apply];
    },
  };
  return [list, { kind: "requeue", afterMillis: POLL_MILLIS }];
}

function isSame(left: Route, right: Route): boolean {
  return left.node === right.node && left.cidr === right.cidr;
}

function isOurs({ cidr }: Route, clusterCidrs: readonly string[]): boolean {
  const block = parseBlock(cidr);
  return block !== null && clusterCidrs.some((range) => contains(parseBlock(range)!, block));
}

/** Updates the condition that keeps pods off a node without a route. */
function reportRoutes(node: Node, problems: readonly RouteProblem[], nowMillis: number): Action[] {
  const { name } = node.metadata;
  const own = problems.filter(({ route }) => route.node === name);
  const hasRoute = own.length === 0 && (node.spec?.podCIDRs ?? []).length > 0;
  const [status, reason, message] = hasRoute
    ? ["False", "RouteCreated", "RouteController created a route"]
    : ["True", "NoRouteCreated", "RouteController failed to create a route"];
  const events = own.map(({ route, message }): Action => ({
    kind: "event",
    about: node,
    type: "Warning",
    reason: "FailedToCreateRoute",
    message: `Could not create route ${route.cidr} for node ${name}: ${message}`,
  }));
  const known = findCondition(node.status?.conditions, CONDITION);
  if (known?.status === status && known.reason === reason) return events;
  const lastHeartbeatTime = formatTime(nowMillis);
  const next = { type: CONDITION, status, reason, message, lastHeartbeatTime };
  const conditions = setCondition(node.status?.conditions, next, nowMillis);
  return [...events, ...statusWrite(nodes, node, { ...node.status, conditions })];
}
