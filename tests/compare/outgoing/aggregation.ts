/** The requests that metrics adapters receive: from users, from autoscalers, and for discovery. */
import { type HookResponse, startWebhookServer } from "../../fakes/webhook_server.ts";
import type { Json } from "../peer.ts";
import type { Case } from "../play.ts";
import type { Session } from "../session.ts";
import { noteExactly, type Received, urlOf, wholeRequest } from "./received.ts";
import { DEADLINE_MILLIS } from "../../until.ts";

const API_SERVICES = "/apis/apiregistration.k8s.io/v1/apiservices";
/** By group: the version, and the kind of its lists. */
const APIS: Readonly<Record<string, readonly [string, string]>> = {
  "metrics.k8s.io": ["v1beta1", "PodMetricsList"],
  "custom.metrics.k8s.io": ["v1beta2", "MetricValueList"],
  "external.metrics.k8s.io": ["v1beta1", "ExternalMetricValueList"],
};

const SELECTOR = {
  matchLabels: { z: "1", "example.com/name": "worker" },
  matchExpressions: [
    { key: "in", operator: "In", values: ["b", "a"] },
    { key: "one", operator: "In", values: ["a"] },
    { key: "absent", operator: "DoesNotExist" },
  ],
};
const target = { type: "AverageValue", averageValue: "1" };
const external = (metric: Json) => ({ type: "External", external: { metric, target } });
const ofPods = (metric: Json) => ({ type: "Pods", pods: { metric, target } });
const ofObject = (apiVersion: string, kind: string, metric: Json) => ({
  type: "Object",
  object: { describedObject: { apiVersion, kind, name: "web" }, metric, target },
});
/** Each causes a request with its own path. */
const METRICS = [
  { type: "Resource", resource: { name: "cpu", target } },
  external({ name: "s0-Queue", selector: SELECTOR }),
  external({ name: "example.com|jobs@a:b" }),
  ofPods({ name: "Plain" }),
  ofPods({ name: "selected", selector: SELECTOR }),
  ofObject("networking.k8s.io/v1", "Ingress", { name: "requests", selector: SELECTOR }),
  ofObject("v1", "Service", { name: "requests" }),
  ofObject("v1", "Namespace", { name: "jobs" }),
];

export const AGGREGATION_CASE: Case = { name: "metrics adapter", run: serveMetrics };

/** Responds as a Go server that has nothing to list. */
function answer(_body: Json, target: string): HookResponse {
  const [, root, group, version, rest] = urlOf(target).path.split("/");
  if (root !== "apis" || version === undefined) return { status: 404, text: "" };
  const groupVersion = `${group}/${version}`;
  const document = rest === undefined
    ? { kind: "APIResourceList", apiVersion: "v1", groupVersion, resources: null }
    : { kind: APIS[group][1], apiVersion: groupVersion, metadata: {}, items: null };
  return { text: JSON.stringify(document) };
}

async function serveMetrics(session: Session): Promise<void> {
  const seen = await register(session);
  await callAsUser(session, seen);
  await autoscale(session, seen);
  const own = seen.filter(({ headers }) => /aggregator$/.test(String(headers["x-remote-user"])));
  const lines = own.map(({ headers, method, path }) =>
    `${method} ${path} ${headers["x-remote-user"]} ${headers["x-remote-group"] ?? "-"}`
  );
  noteExactly(session, "discovery", Object.fromEntries(lines.map((line) => [line, true])));
}

async function register(session: Session): Promise<Received[]> {
  const { namespace } = session;
  const { caBundle, close, port, seen } = await startWebhookServer(answer, [
    `adapter.${namespace}.svc`,
    "localhost",
  ]);
  session.cleanups.push(close);
  const create = (place: string, name: string, spec: Json) =>
    session.send("POST", place, { body: { metadata: { name }, spec }, isQuiet: true });
  await create("services", "adapter", { type: "ExternalName", externalName: "localhost" });
  for (const [group, [version]] of Object.entries(APIS)) {
    const path = `${API_SERVICES}/${version}.${group}`;
    const service = { namespace, name: "adapter", port };
    const priorities = { groupPriorityMinimum: 100, versionPriority: 100 };
    const spec = { group, version, service, caBundle, ...priorities };
    session.cleanups.push(() => session.send("DELETE", path, { isQuiet: true }));
    // Balsa has registered its own metrics.
    await session.send("PATCH", `${path}?fieldManager=m&force=true`, {
      patch: "apply",
      body: {
        apiVersion: "apiregistration.k8s.io/v1",
        kind: "APIService",
        spec,
        metadata: { name: `${version}.${group}` },
      },
      isQuiet: true,
    });
    await session.until(async () =>
      (await session.read(`/apis/${group}/${version}`))?.resources === null
    );
  }
  return seen;
}

async function callAsUser(session: Session, seen: readonly Received[]): Promise<void> {
  const headers = {
    "Impersonate-User": "ann",
    "Impersonate-Group": "system:masters",
    "Impersonate-Uid": "user-1",
    "Impersonate-Extra-example.com%2fteam": "blue",
    "X-Forwarded-For": "192.0.2.1",
    "X-Own": "kept",
  };
  const path = "external.metrics.k8s.io/v1beta1/of-user?labelSelector=a+in+(b)&timeout=5s";
  await session.send("GET", path, { headers, isQuiet: true });
  noteExactly(session, "user", wholeRequest(seen.find((one) => one.path.includes("of-user"))!));
}

async function autoscale(session: Session, seen: readonly Received[]): Promise<void> {
  const metadata = { name: "web" };
  const labels = { app: "web", tier: "front" };
  const selector = {
    matchLabels: { tier: "front" },
    matchExpressions: [{ key: "app", operator: "In", values: ["web"] }],
  };
  const spec = { schedulerName: "none", containers: [{ name: "c", image: "x" }] };
  await session.send("POST", "apps/v1/deployments", {
    body: { metadata, spec: { selector, template: { metadata: { labels }, spec } } },
    isQuiet: true,
  });
  const scaleTargetRef = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };
  await session.send("POST", "autoscaling/v2/horizontalpodautoscalers", {
    body: { metadata, spec: { scaleTargetRef, maxReplicas: 2, metrics: METRICS } },
    isQuiet: true,
  });
  const byPath = () =>
    new Map(
      seen.filter(({ headers }) => /autoscaler$/.test(String(headers["x-remote-user"])))
        .filter(({ path }) => path.includes("/namespaces/"))
        .map((one) => [urlOf(one.path).path, one]),
    );
  await session.until(() => Promise.resolve(byPath().size >= METRICS.length), DEADLINE_MILLIS);
  for (const [index, path] of [...byPath().keys()].sort().entries()) {
    const { headers, method, path: target } = byPath().get(path)!;
    const { "x-remote-user": user, "x-remote-group": groups } = headers;
    noteExactly(session, `autoscaler ${index}`, { method, ...urlOf(target), user, groups });
  }
  const condition = await session.until(async () => {
    const { status } = await session.read("autoscaling/v2/horizontalpodautoscalers/web");
    return status?.conditions?.find(({ type }: Json) => type === "ScalingActive");
  });
  session.note("condition without metrics", condition);
}
