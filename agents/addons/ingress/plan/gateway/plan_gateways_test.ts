import assert from "node:assert/strict";
import fc from "fast-check";
import type { Service } from "../../../../api/types.ts";
import { findRoute, listRoutes, tableOf } from "../../routes.ts";
import { type GatewayInput, planGateways } from "./plan_gateways.ts";
import { intersect } from "./plan_listeners.ts";
import type { Condition, Gateway, GatewayClass, ReferenceGrant, RouteObject } from "./types.ts";
import {
  modelBackend,
  REQUESTS,
  setups,
  specsOf,
} from "../../../../../tests/support/gateway_model.ts";

const service = { spec: { ports: [{ port: 80 }] } } as unknown as Service;

function gatewayOf(listeners: readonly object[]): Gateway {
  const metadata = { name: "main", namespace: "infra", generation: 3 };
  return { metadata, spec: { gatewayClassName: "balsa", listeners } } as Gateway;
}

function routeOf(spec: object, namespace = "infra"): RouteObject {
  const metadata = { name: "web", namespace, generation: 1 };
  const parentRefs = [{ name: "main", namespace: "infra" }];
  return { metadata, spec: { parentRefs, ...spec } } as RouteObject;
}

const HTTP = { name: "http", port: 80, protocol: "HTTP" };
const HTTPS = {
  name: "https",
  port: 443,
  protocol: "HTTPS",
  tls: { certificateRefs: [{ name: "tls" }] },
};
const to = (name: string, more: object = {}) => ({ name, port: 80, ...more });

function plan(gateway: Gateway, routes: readonly RouteObject[], more: Partial<GatewayInput> = {}) {
  const planned = planGateways({
    keyPairProblem: () => undefined,
    controllerName: "balsa.dev/ingress",
    classes: [{
      metadata: { name: "balsa" },
      spec: { controllerName: "balsa.dev/ingress" },
    } as GatewayClass],
    gateways: [gateway],
    listenerSets: [],
    routes: { HTTPRoute: routes },
    policies: [],
    portProblems: new Map(),
    configMapOf: () => undefined,
    grants: [],
    addresses: ["192.0.2.1"],
    nowMillis: 0,
    ports: { HTTP: [80, 8080], HTTPS: [443] },
    secretOf: (_, name) => name === "tls" ? { metadata: { name } } : undefined,
    labelsOf: (name) => ({ team: name }),
    serviceOf: (_, name) => name === "missing" ? undefined : service,
    ...more,
  });
  const table = tableOf([], planned.hosts);
  return { ...planned, table, routes: listRoutes(table) };
}

/** `Accepted=True ResolvedRefs=False/BackendNotFound` */
function said(conditions: readonly Condition[]): string {
  return conditions.map(({ reason, status, type }) =>
    status === "True" ? type : `${type}=${reason}`
  ).join(" ");
}

Deno.test("matches are ordered by path, method, headers and query parameters", () => {
  const header = { name: "Version", value: "2" };
  const rules = [
    { backendRefs: [to("rest")] },
    { matches: [{ path: { type: "PathPrefix", value: "/a" } }], backendRefs: [to("a")] },
    {
      matches: [
        { path: { value: "/a" }, headers: [header] },
        { path: { value: "/a" }, queryParams: [{ name: "beta", value: "1" }] },
      ],
      backendRefs: [to("a-2")],
    },
    { matches: [{ path: { value: "/a" }, method: "POST" }], backendRefs: [to("a-post")] },
    {
      matches: [{ path: { type: "RegularExpression", value: "/r/[0-9]+" } }],
      backendRefs: [to("regex")],
    },
  ];
  const route = routeOf({ hostnames: ["*.example"], rules });
  const { table } = plan(gatewayOf([HTTP]), [route]);
  const ask = (path: string, more: object = {}) => {
    const usual = { host: "a.b.example", method: "GET", isTls: false, fields: [], query: "" };
    return findRoute(table, { ...usual, path, ...more })?.backends[0].backend?.service;
  };
  assert.deepEqual(
    [
      ask("/"),
      ask("/a/b"),
      ask("/a", { fields: ["version", "2"] }),
      ask("/a", { query: "x&beta=1" }),
      ask("/a", { method: "POST", fields: ["version", "2"] }),
      ask("/r/17"),
      ask("/R/17"),
      ask("/", { isTls: true }),
      ask("/", { host: "example" }),
    ],
    ["rest", "a", "a-2", "a-2", "a-post", "regex", "rest", undefined, undefined],
  );
});

Deno.test("filters become policies, and an invalid backend gets no requests", () => {
  const filters = [
    {
      type: "RequestHeaderModifier",
      requestHeaderModifier: { set: [{ name: "X-A", value: "1" }] },
    },
    {
      type: "URLRewrite",
      urlRewrite: {
        hostname: "b.example",
        path: { type: "ReplacePrefixMatch", replacePrefixMatch: "/v2" },
      },
    },
  ];
  const redirect = { type: "RequestRedirect", requestRedirect: { scheme: "https" } };
  const cases: readonly (readonly [object, object, readonly unknown[], string])[] = [
    [
      { filters, backendRefs: [to("web")] },
      {
        requestFields: { set: [["x-a", "1"]], add: [], remove: [] },
        host: "b.example",
        rewrite: { kind: "prefix", path: "/v2" },
      },
      ["web"],
      "Accepted ResolvedRefs",
    ],
    [
      { filters: [redirect] },
      { redirect: { status: 302, scheme: "https" } },
      [],
      "Accepted ResolvedRefs",
    ],
    [
      { timeouts: { request: "2s", backendRequest: "1s" } },
      { timeouts: { readMillis: 1000 } },
      [],
      "Accepted ResolvedRefs",
    ],
    [
      { timeouts: { request: "0s" } },
      { timeouts: { readMillis: Infinity } },
      [],
      "Accepted ResolvedRefs",
    ],
    [{ backendRefs: [to("web", { weight: 9 }), to("missing")] }, {}, [
      "web",
      undefined,
    ], "Accepted ResolvedRefs=BackendNotFound"],
    [{ backendRefs: [to("web", { namespace: "other" })] }, {}, [
      undefined,
    ], "Accepted ResolvedRefs=RefNotPermitted"],
    [{ filters: [{ type: "RequestMirror" }], backendRefs: [to("web")] }, {}, [
      undefined,
    ], "Accepted ResolvedRefs=UnsupportedValue"],
  ];
  for (const [rule, policy, backends, conditions] of cases) {
    const { routes, statuses } = plan(gatewayOf([HTTP]), [routeOf({ rules: [rule] })]);
    assert.deepEqual(routes[0].policy, policy);
    assert.deepEqual(routes[0].backends.map(({ backend }) => backend?.service), backends);
    const [{ status }] = statuses.filter(({ resource }) => resource.plural === "httproutes");
    const [parent] = (status as { parents: { conditions: Condition[] }[] }).parents;
    assert.equal(said(parent.conditions), conditions);
  }
});

const grant = {
  metadata: { name: "g", namespace: "other" },
  spec: {
    from: [{ group: "gateway.networking.k8s.io", kind: "HTTPRoute", namespace: "infra" }],
    to: [{ group: "", kind: "Service" }],
  },
} as ReferenceGrant;

Deno.test("a ReferenceGrant permits a backend in another namespace", () => {
  const route = routeOf({ rules: [{ backendRefs: [to("web", { namespace: "other" })] }] });
  const [planned] = plan(gatewayOf([HTTP]), [route], { grants: [grant] }).routes;
  assert.equal(planned.backends[0].backend?.namespace, "other");
});

Deno.test("listeners report their conditions, and attach only the routes that they allow", () => {
  const rule = { rules: [{ backendRefs: [to("web")] }] };
  const selector = { from: "Selector", selector: { matchLabels: { team: "shop" } } };
  const cases: readonly (readonly [object, string, number])[] = [
    [HTTP, "Accepted Programmed ResolvedRefs Conflicted=NoConflicts", 1],
    [{ ...HTTP, allowedRoutes: { namespaces: { from: "All" } } }, "Accepted Programmed ", 2],
    [{ ...HTTP, allowedRoutes: { namespaces: selector } }, "Accepted Programmed ", 1],
    [{ ...HTTP, allowedRoutes: { namespaces: { from: "Selector" } } }, "Accepted Programmed ", 0],
    [{ ...HTTP, hostname: "a.example" }, "Accepted Programmed ", 1],
    [HTTPS, "Accepted Programmed ResolvedRefs", 1],
    [{ ...HTTPS, tls: { certificateRefs: [{ name: "none" }] } }, "Accepted Programmed=Invalid ", 1],
    [{ ...HTTP, port: 81 }, "Accepted=PortUnavailable Programmed=Invalid", 1],
    [{ ...HTTP, protocol: "SCTP" }, "Accepted=UnsupportedProtocol Programmed=Invalid", 0],
    [{ ...HTTP, protocol: "TCP" }, "Accepted=PortUnavailable Programmed=Invalid", 0],
    [{ ...HTTP, protocol: "TCP", port: 10250 }, "Accepted=PortUnavailable Programmed=Invalid", 0],
    [{ ...HTTP, protocol: "TCP", port: 5432 }, "Accepted Programmed ResolvedRefs", 0],
    [
      { ...HTTP, allowedRoutes: { kinds: [{ kind: "TCPRoute" }] } },
      "Accepted Programmed ResolvedRefs=InvalidRouteKinds",
      0,
    ],
  ];
  for (const [listener, conditions, attachedRoutes] of cases) {
    const routes = [routeOf(rule), routeOf(rule, "shop")];
    const { statuses } = plan(gatewayOf([listener]), routes);
    const [{ status }] = statuses.filter(({ resource }) => resource.plural === "gateways");
    const [told] = (status as Required<NonNullable<Gateway["status"]>>).listeners;
    assert(said(told.conditions).startsWith(conditions), said(told.conditions));
    assert.equal(told.attachedRoutes, attachedRoutes, JSON.stringify(listener));
  }
});

Deno.test("the hosts of a route are those that also match the listener", () => {
  const cases: readonly (readonly [string, readonly string[], readonly string[]])[] = [
    ["", [], [""]],
    ["", ["a.example"], ["a.example"]],
    ["a.example", [], ["a.example"]],
    ["*.example", ["a.example", "a.b.example", "example", "c.other"], ["a.example", "a.b.example"]],
    ["a.example", ["*.example"], ["a.example"]],
    ["*.a.example", ["*.example"], ["*.a.example"]],
    ["*.example", ["*.a.example"], ["*.a.example"]],
  ];
  for (const [listener, route, hosts] of cases) assert.deepEqual(intersect(listener, route), hosts);
});

const SHARED = { allowedRoutes: { namespaces: { from: "All" } } };
const WANTED = ["a.inner.example", "admin.example", "shop.example"];

Deno.test("a shared listener gives no access to the hosts of a listener that excludes the namespace", () => {
  const admin = { ...HTTP, name: "admin", hostname: "admin.example" };
  const inner = { ...HTTP, name: "inner", hostname: "*.inner.example" };
  const hostsOf = (own: readonly object[], other: readonly object[] = [], namespace = "shop") => {
    const gateway = gatewayOf([{ ...HTTP, ...SHARED }, ...own]);
    const gateways = [gateway, { ...gatewayOf(other), metadata: { name: "b", namespace: "b" } }];
    const { routes } = plan(gateway, [routeOf({ hostnames: WANTED }, namespace)], { gateways });
    return [...new Set(routes.map(({ host }) => host))].sort();
  };
  assert.deepEqual(hostsOf([admin, inner]), ["shop.example"]);
  assert.deepEqual(hostsOf([{ ...admin, port: 8080 }, inner]), ["shop.example"]);
  assert.deepEqual(hostsOf([], [admin, inner]), ["a.inner.example", "shop.example"]);
  assert.deepEqual(hostsOf([admin, inner], [], "infra"), WANTED, "an allowed namespace");
  assert.deepEqual(hostsOf([{ ...admin, ...SHARED }]), WANTED, "a shared listener");
  assert.deepEqual(hostsOf([{ ...admin, ...HTTPS }]), WANTED, "another port");
});

Deno.test("a TLSRoute can't take the host of an HTTPS listener that excludes its namespace", () => {
  const tls = { name: "tls", port: 443, protocol: "TLS", tls: { mode: "Passthrough" }, ...SHARED };
  const gateway = gatewayOf([tls, { ...HTTPS, hostname: "*.inner.example" }]);
  const planFor = (hostnames: readonly string[]) =>
    plan(gateway, [], { routes: { TLSRoute: [routeOf({ hostnames }, "shop")] } });
  const [{ routes }] = planFor(WANTED).streams;
  assert.deepEqual(routes.map(({ host }) => host), ["admin.example", "shop.example"]);
  const { status } = planFor(["a.inner.example"]).statuses
    .find(({ resource }) => resource.plural === "tlsroutes")!;
  const [{ conditions }] = (status as { parents: { conditions: Condition[] }[] }).parents;
  assert.equal(said(conditions), "Accepted=NotAllowedByListeners ResolvedRefs");
});

Deno.test("a field that can't be applied is named in a condition", () => {
  const check = (pattern: RegExp, isServed: boolean, { spec = {}, route = {}, more = {} }) => {
    const usual = gatewayOf([HTTP]);
    const gateway = { ...usual, spec: { ...usual.spec, ...spec } };
    const { routes, statuses } = plan(gateway, [routeOf(route)], more);
    assert.match(JSON.stringify(statuses.map(({ status }) => status)), pattern);
    assert.equal(routes.length > 0, isServed, pattern.source);
  };
  const parametersRef = { kind: "ConfigMap", name: "a" };
  const classes = [{
    metadata: { name: "balsa" },
    spec: { controllerName: "balsa.dev/ingress", parametersRef },
  }];
  check(/^(?!.*NotApplied).*"supportedFeatures":\[\{"name"/, true, { spec: { addresses: [{}] } });
  check(/InvalidParameters/, false, { more: { classes } });
  check(/InvalidParameters/, false, { spec: { infrastructure: { parametersRef } } });
  check(/AddressNotUsable/, false, { spec: { addresses: [{ value: "10.9.0.1" }] } });
  check(/UnsupportedAddress/, false, { spec: { addresses: [{ type: "NamedAddress" }] } });
  check(/infrastructure: /, true, { spec: { infrastructure: { labels: { a: "b" } } } });
  check(/defaultScope: /, true, { spec: { defaultScope: "All" } });
  const tls = { ...HTTPS.tls, options: { "a.example/version": "1.3" } };
  check(/remove tls.options/, false, { spec: { listeners: [{ ...HTTPS, tls }] } });
  check(/sessionPersistence: /, true, { route: { rules: [{ sessionPersistence: {} }] } });
  check(/retry.attempts: /, true, { route: { rules: [{ retry: { attempts: 11 } }] } });
  check(/useDefaultGateways: /, true, { route: { useDefaultGateways: "All" } });
  check(/a more specific listener/, false, {
    spec: { listeners: [HTTP, { ...HTTP, name: "a", hostname: "a.example" }] },
    route: { hostnames: ["a.example"], parentRefs: [{ name: "main", sectionName: "http" }] },
  });
});

Deno.test("a Gateway is served while nodes that it names are stopped, and reports them", () => {
  const nodeAddresses = ["192.0.2.1", "192.0.2.2", "192.0.2.3"];
  const unusable = "Accepted Programmed=AddressNotUsable";
  const cases: readonly (readonly [named: string[], isServed: boolean, string, RegExp])[] = [
    [["192.0.2.1"], true, "Accepted Programmed", /^$/],
    [["192.0.2.1", "192.0.2.2"], true, unusable, /publishes 192.0.2.2;/],
    [["192.0.2.2", "192.0.2.3"], true, unusable, /publishes 192.0.2.2, 192.0.2.3;/],
    [["10.9.0.1", "192.0.2.1"], true, unusable, /publishes 10.9.0.1;/],
    [["10.9.0.1"], false, unusable, /does not publish 10.9.0.1/],
  ];
  for (const [named, isServed, expected, message] of cases) {
    const usual = gatewayOf([HTTP]);
    const spec = { ...usual.spec, addresses: named.map((value) => ({ value })) };
    const { routes, statuses } = plan({ ...usual, spec }, [routeOf({})], { nodeAddresses });
    const { conditions } = statuses.at(-1)!.status as { conditions: Condition[] };
    assert.equal(routes.length > 0, isServed, named.join());
    assert(said(conditions).startsWith(expected), said(conditions));
    assert.match(conditions[1].message, message);
  }
});

Deno.test("a listener hides another Gateway's routes only for the hosts that it has routes for", () => {
  const teamHost = { ...HTTP, name: "team", hostname: "*.team.test" };
  const backendOf = (host: string, path: string, teamListeners: readonly object[] = [teamHost]) => {
    const shared = gatewayOf([HTTP]);
    const team = { ...gatewayOf(teamListeners), metadata: { name: "team", namespace: "infra" } };
    const rule = (name: string, value: string) => [{
      matches: [{ path: { value } }],
      backendRefs: [to(name)],
    }];
    const routes = [
      routeOf({ rules: rule("shared", "/") }),
      routeOf({ hostnames: ["own.team.test"], rules: rule("own", "/own") }),
      routeOf({
        parentRefs: [{ name: "team", sectionName: "team" }],
        hostnames: ["one.team.test"],
        rules: rule("one", "/app"),
      }),
      routeOf({ parentRefs: [{ name: "team", sectionName: "http" }], rules: rule("any", "/any") }),
    ];
    const { table } = plan(shared, routes, { gateways: [shared, team] });
    return findRoute(table, { ...REQUESTS[0], host, path })?.backends[0].backend?.service;
  };
  assert.equal(backendOf("one.team.test", "/app"), "one");
  assert.equal(backendOf("one.team.test", "/"), undefined);
  assert.equal(backendOf("two.team.test", "/"), "shared");
  assert.equal(backendOf("own.team.test", "/"), "shared");
  assert.equal(backendOf("b.test", "/any", [teamHost, HTTP]), "any");
  assert.equal(backendOf("two.team.test", "/any", [teamHost, HTTP]), "shared");
});

Deno.test("the status of a Gateway has at most 16 addresses", () => {
  const addresses = Array.from({ length: 18 }, (_, i) => `192.0.2.${i}`);
  const { status } = plan(gatewayOf([HTTP]), [], { addresses }).statuses.at(-1)!;
  assert.equal((status as { addresses: object[] }).addresses.length, 16);
});

Deno.test("random listeners and routes select the same backends as a model of the specification", () => {
  fc.assert(
    fc.property(setups, (setup) => {
      const { listeners, routes } = specsOf(setup, "tls");
      const objects = routes.map(({ name, spec }) => ({
        metadata: { name, namespace: "infra" },
        spec,
      }));
      const { table } = plan(gatewayOf(listeners), objects as RouteObject[]);
      for (const request of REQUESTS) {
        const found = findRoute(table, request)?.backends[0].backend?.service;
        if (found !== modelBackend(setup, request)) assert.fail(JSON.stringify({ request, found }));
      }
    }),
    { numRuns: 500 },
  );
});

Deno.test("an Ingress and an HTTPRoute share a host, and the more specific rule applies", () => {
  const { hosts, routes: [route] } = plan(gatewayOf([HTTP]), [routeOf({ hostnames: ["a.test"] })]);
  const ownerOf = (host: string, value: string, path: string) => {
    const rule = { ...route, owner: "Ingress", host, path: { kind: "prefix", value } } as const;
    const request = { ...REQUESTS[0], host: "a.test", path };
    return findRoute(tableOf([rule], hosts), request)?.owner;
  };
  assert.equal(ownerOf("a.test", "/a", "/a"), "Ingress");
  assert.equal(ownerOf("a.test", "/", "/"), "Ingress");
  assert.equal(ownerOf("a.test", "/a", "/"), route.owner);
  assert.equal(ownerOf("*.test", "/a", "/a"), route.owner);
});
