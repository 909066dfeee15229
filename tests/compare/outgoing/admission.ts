/** The requests that admission webhooks receive, for all kinds and operations. */
import { type HookResponse, startWebhookServer } from "../../fakes/webhook_server.ts";
import { hasEarlierVersion } from "../earlier_versions.ts";
import { leastObjects } from "../field_cases.ts";
import type { Json } from "../peer.ts";
import type { Case } from "../play.ts";
import type { RequestOptions, Session } from "../session.ts";
import { noteExactly, type Received, wholeRequest } from "./received.ts";

const CONFIGURATIONS = "/apis/admissionregistration.k8s.io/v1";
const KINDS = ["mutating", "validating"];
const EVERYTHING = { apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*/*"] };
/** No scheduler or node writes to such a pod. */
const POD_SPEC = { schedulerName: "none", containers: [{ name: "c", image: "x" }] };

type Send = (label: string, method: string, path: string, more?: RequestOptions) => Promise<void>;

const bytesOf = (value: Json) => [...new TextEncoder().encode(JSON.stringify(value))];
const patchOf = (value: Json) => ({ patchType: "JSONPatch", patch: btoa(JSON.stringify(value)) });
const ADD = [{ op: "add", path: "/data", value: { added: "1" } }];

/** Responses of the mutating webhook, by the name of a ConfigMap. */
const RESPONSES: Readonly<Record<string, Json>> = {
  "null-patch": patchOf(null),
  "empty-patch": patchOf([]),
  "byte-list": { patchType: "JSONPatch", patch: bytesOf(ADD), status: {} },
  "empty-byte-list": { patch: [] },
  "empty-text": { patch: "" },
  "base64-lines": { ...patchOf(ADD), patch: `${patchOf(ADD).patch.replace(/.{8}/g, "$&\n")}` },
  "null-members": { patch: null, patchType: null, status: null, warnings: null },
  "null-annotations": { auditAnnotations: null, unknown: 1 },
  "null-denial": { allowed: false, status: { message: "no", code: null, details: null } },
  "null-decision": { allowed: null },
  "null-values": patchOf([
    { op: "add", path: "/metadata/creationTimestamp", value: null },
    { op: "add", path: "/metadata/labels" },
    { op: "add", path: "/data", value: { a: null } },
  ]),
  "renamed": patchOf([{ op: "replace", path: "/metadata/name", value: "other" }]),
  "replace-absent": patchOf([{ op: "replace", path: "/data", value: { a: "b" }, from: null }]),
};

function answer({ name, operation }: Json, path: string): HookResponse {
  // A denial spares the connection to a node or a pod.
  const allowed = operation !== "CONNECT" || path.startsWith("/mutating");
  return { response: { allowed, ...path.startsWith("/mutating") ? RESPONSES[name] : {} } };
}

export const ADMISSION_CASES: readonly Case[] = [
  { name: "admission of kinds", run: async (one) => createAllKinds(await reviewing(one, "v1")) },
  { name: "admission of verbs", run: async (one) => useVerbs(await reviewing(one, "v1")) },
  { name: "admission of subresources", run: async (one) => useParts(await reviewing(one, "v1")) },
  { name: "admission in v1beta1", run: (one) => respond(one, "v1beta1") },
  { name: "admission responses", run: (one) => respond(one, "v1") },
  { name: "admission of controllers", run: reviewControllers },
];

/** @param condition selects the requests; the case's user has to meet it */
async function register(session: Session, version: string, condition: string): Promise<Received[]> {
  const server = await startWebhookServer(answer);
  session.cleanups.push(() => server.close());
  const { namespace: name } = session;
  for (const kind of KINDS) {
    const webhook = {
      name: "a.example.com",
      admissionReviewVersions: [version],
      sideEffects: "None",
      rules: [EVERYTHING],
      matchConditions: [{ name: "own", expression: condition }],
      clientConfig: { url: `${server.url}/${kind}`, caBundle: server.caBundle },
    };
    const place = `${CONFIGURATIONS}/${kind}webhookconfigurations`;
    session.cleanups.push(() => session.send("DELETE", `${place}/${name}`, { isQuiet: true }));
    const body = { metadata: { name }, webhooks: [webhook] };
    await session.send("POST", place, { body, isQuiet: true });
  }
  session.headers = {
    "Impersonate-User": name,
    "Impersonate-Group": "system:masters",
    "Impersonate-Uid": "user-1",
    "Impersonate-Extra-example.com%2fteam": "blue",
  };
  const probe = { body: { metadata: { name: "ready" } }, isQuiet: true };
  await session.until(async () => {
    server.seen.length = 0;
    await session.send("POST", "configmaps?dryRun=All", probe);
    return server.seen.length === KINDS.length;
  });
  return server.seen;
}

/** @returns a function that sends a request, and records the first review of each webhook */
async function reviewing(session: Session, version: string): Promise<Send> {
  const isOwn = `request.userInfo.username == "${session.namespace}"`;
  const seen = await register(session, version, isOwn);
  return async (label, method, path, more) => {
    seen.length = 0;
    const { code } = await session.send(method, path, { ...more, isQuiet: true });
    session.note(label, { code });
    noteReviews(session, label, seen);
  };
}

function noteReviews(session: Session, label: string, seen: readonly Received[]): void {
  for (const kind of KINDS) {
    const first = seen.find(({ path }) => path.startsWith(`/${kind}`));
    noteExactly(session, `${label}, ${kind}`, first && wholeRequest(first));
  }
}

async function createAllKinds(send: Send): Promise<void> {
  for (const { object, place } of await leastObjects()) {
    if (hasEarlierVersion(`/apis/${place}`)) continue;
    await send(place, "POST", `${place}?dryRun=All`, { body: object });
  }
}

async function useVerbs(send: Send): Promise<void> {
  const map = (metadata: Json, x = "1") => ({
    body: { apiVersion: "v1", kind: "ConfigMap", metadata, data: { x } },
  });
  const options = "fieldManager=m&fieldValidation=Strict";
  await send("create", "POST", `configmaps?${options}`, map({ name: "a" }));
  await send("generate", "POST", "configmaps", map({ generateName: "gen-", labels: { a: "b" } }));
  await send("replace", "PUT", `configmaps/a?${options}`, map({ name: "a" }, "2"));
  await send("replace without a change", "PUT", "configmaps/a", map({ name: "a" }, "2"));
  const body = { data: { x: "3" } };
  await send("merge", "PATCH", `configmaps/a?dryRun=All&${options}`, { patch: "merge", body });
  await send("null patch", "PATCH", "configmaps/a", { patch: "json", body: "null" });
  for (const x of ["1", "2"]) {
    const applied = { patch: "apply", ...map({ name: "b", finalizers: ["a.b/c"] }, x) } as const;
    await send(`apply ${x}`, "PATCH", "configmaps/b?fieldManager=m&force=true", applied);
  }
  await send("delete as a dry run", "DELETE", "configmaps/a?dryRun=All&gracePeriodSeconds=3");
  await send("delete", "DELETE", "configmaps/a", {
    body: { apiVersion: "v1", kind: "DeleteOptions", propagationPolicy: "Background" },
  });
  await send("delete with a finalizer", "DELETE", "configmaps/b");
  const freed = { patch: "merge", body: { metadata: { finalizers: null } } } as const;
  await send("remove the finalizer", "PATCH", "configmaps/b", freed);
  await send("delete a collection", "DELETE", "configmaps?labelSelector=a");
}

async function useParts(send: Send): Promise<void> {
  const merge = (body: Json) => ({ patch: "strategic", body } as const);
  const metadata = { name: "p" };
  await send("create a pod", "POST", "pods", { body: { metadata, spec: POD_SPEC } });
  await send("status", "PATCH", "pods/p/status", merge({ status: { message: "m" } }));
  const ephemeralContainers = [{ name: "e", image: "x" }];
  const debugged = merge({ spec: { ephemeralContainers } });
  await send("debug", "PATCH", "pods/p/ephemeralcontainers?dryRun=All", debugged);
  await send("resize", "PATCH", "pods/p/resize?dryRun=All", merge({}));
  const target = { kind: "Node", name: "absent" };
  await send("bind", "POST", "pods/p/binding?dryRun=All", { body: { metadata, target } });
  await send("evict", "POST", "pods/p/eviction?dryRun=All", { body: { metadata } });
  await send("exec", "POST", "pods/p/exec?command=a&command=b&stdout=true&container=c");
  await send("exec with a terminal", "GET", "pods/p/exec?command=a&stdin=1&tty=1");
  await send("attach", "POST", "pods/p/attach?stdout=true");
  await send("forward", "POST", "pods/p/portforward?ports=80");
  await send("proxy", "GET", "pods/p:80/proxy/a/b?c=d");
  await send("proxy a service", "GET", "services/s:80/proxy/a/");
  await send("proxy a node", "GET", "nodes/absent/proxy/");
  await send("token", "POST", "serviceaccounts/default/token", { body: { spec: {} } });
  await send("delete a pod", "DELETE", "pods/p");
  const spec = { replicas: 0, selector: { a: "b" }, template: templateOf() };
  await send("create a controller", "POST", "replicationcontrollers", { body: { metadata, spec } });
  await send("scale", "PATCH", "replicationcontrollers/p/scale", merge({ spec: { replicas: 1 } }));
}

function templateOf(): Json {
  return { metadata: { labels: { a: "b" } }, spec: POD_SPEC };
}

async function respond(session: Session, version: string): Promise<void> {
  const send = await reviewing(session, version);
  await send("create", "POST", "configmaps", { body: { metadata: { name: "a" } } });
  for (const name of Object.keys(RESPONSES)) {
    await session.send("POST", "configmaps", { label: name, body: { metadata: { name } } });
  }
}

/** Policies recognise controllers by their user, and the owners of pods by their references. */
async function reviewControllers(session: Session): Promise<void> {
  const isInNamespace = `has(request.namespace) && request.namespace == "${session.namespace}"`;
  const seen = await register(session, "v1", isInNamespace);
  const selector = { matchLabels: { a: "b" } };
  const ofJob = { ...POD_SPEC, restartPolicy: "Never" };
  const specs = {
    "apps/v1/replicasets": { selector, template: templateOf() },
    "apps/v1/statefulsets": { selector, template: templateOf() },
    "batch/v1/jobs": { template: { spec: ofJob } },
  };
  for (const [place, spec] of Object.entries(specs)) {
    const name = place.endsWith("statefulsets") ? "set" : "gen";
    seen.length = 0;
    await session.send("POST", place, { body: { metadata: { name }, spec }, isQuiet: true });
    const ofPod = () =>
      seen.filter(({ request }) => request.kind.kind === "Pod" && request.operation === "CREATE");
    await session.until(() => Promise.resolve(ofPod().length >= KINDS.length));
    noteReviews(session, place, ofPod());
  }
}
