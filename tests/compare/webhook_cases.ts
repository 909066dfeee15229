/** Reviews that admission webhooks receive, and the effect of their responses. */
import { type HookResponse, startWebhookServer } from "../fakes/webhook_server.ts";
import { clean } from "./essence.ts";
import type { Json } from "./peer.ts";
import type { Case } from "./play.ts";
import type { RequestOptions, Session } from "./session.ts";

const CONFIGURATIONS = "/apis/admissionregistration.k8s.io/v1";
const KINDS = ["mutating", "validating"] as const;
const READY_MILLIS = 20_000;
const SETTLE_MILLIS = 150;
/** Nodes and the scheduler also write, as other users on each side. */
const USER = "tester";
const RULES = [{
  apiGroups: ["", "apps"],
  apiVersions: ["*"],
  operations: ["*"],
  resources: [
    "configmaps",
    "pods",
    "pods/*",
    "deployments",
    "deployments/*",
    "serviceaccounts/token",
  ],
}];

/** Webhook responses, which an object selects with its annotation `answer`. */
const RESPONSES: readonly Json[] = [
  { allowed: false },
  { allowed: false, status: { message: "no" } },
  { allowed: false, status: { code: 409, message: "no", reason: "Conflict" } },
  { allowed: false, status: { code: 200 } },
  { warnings: ["one", `two ${"x".repeat(200)}`] },
  { uid: "wrong" },
  { patch: "W10=" },
  { patch: "W10=", patchType: "X" },
  { auditAnnotations: { a: "b" } },
  {
    allowed: false,
    status: { reason: "NotFound", details: { causes: [{ message: "m", field: "f" }] } },
  },
];
const PATCHES: readonly Json[] = [
  [{ op: "add", path: "/data/added", value: "1" }],
  [{ op: "remove", path: "/nowhere" }],
  [{ op: "add", path: "/data/n", value: 5 }],
  [{ op: "add", path: "/unknown", value: 5 }],
];

function answer({ uid, object, oldObject }: Json): HookResponse {
  const { annotations = {} } = (object ?? oldObject)?.metadata ?? {};
  const patch = annotations.patch === undefined
    ? {}
    : { patchType: "JSONPatch", patch: btoa(annotations.patch) };
  return { response: { uid, allowed: true, ...patch, ...JSON.parse(annotations.answer ?? "{}") } };
}

export function webhookCases(): Case[] {
  return KINDS.map((kind) => ({ name: kind, run: (session) => review(session, kind) }));
}

async function review(session: Session, kind: typeof KINDS[number]): Promise<void> {
  const server = await startWebhookServer(answer);
  session.cleanups.push(() => server.close());
  session.headers = { "Impersonate-User": USER, "Impersonate-Group": "system:masters" };
  await configure(session, kind, server);
  const readiness = { body: { metadata: { name: "ready" } }, isQuiet: true };
  await session.until(async () => {
    await session.send("POST", "configmaps?dryRun=All", readiness);
    return server.seen.length > 0;
  }, READY_MILLIS);
  const send = async (label: string, method: string, path: string, more: RequestOptions = {}) => {
    server.seen.length = 0;
    await session.send(method, path, { label, ...more });
    await new Promise((resolve) => setTimeout(resolve, SETTLE_MILLIS));
    const reviews = server.seen.map(({ request }) => request)
      .filter(({ userInfo }) => userInfo.username === USER);
    // A request is reviewed again if a controller writes to the object in the meantime.
    const texts = new Set(reviews.map((one) => JSON.stringify(withoutOwn(one))));
    session.note(`${label}: reviews`, [...texts].map((text) => JSON.parse(text)));
  };
  await changeObjects(send);
  await useSubresources(session, send);
  await followResponses(session, kind);
}

type Send = (label: string, method: string, path: string, more?: RequestOptions) => Promise<void>;

async function configure(
  session: Session,
  kind: string,
  { url, caBundle }: { readonly url: string; readonly caBundle: string },
): Promise<void> {
  const configurations = `${CONFIGURATIONS}/${kind}webhookconfigurations`;
  const name = session.namespace;
  const webhook = {
    name: "a.example.com",
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
    timeoutSeconds: 5,
    rules: RULES,
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": name } },
    clientConfig: { url, caBundle },
  };
  session.cleanups.push(() =>
    session.send("DELETE", `${configurations}/${name}`, { isQuiet: true })
  );
  const body = { metadata: { name }, webhooks: [webhook] };
  await session.send("POST", configurations, { body, isQuiet: true });
}

async function changeObjects(send: Send): Promise<void> {
  const map = (data: Json) => ({ metadata: { name: "a" }, data });
  await send("create", "POST", "configmaps", { body: map({ x: "y" }) });
  await send("generate", "POST", "configmaps", { body: { metadata: { generateName: "gen-" } } });
  await send("replace", "PUT", "configmaps/a", { body: map({ x: "z" }) });
  await send("patch", "PATCH", "configmaps/a", { patch: "merge", body: { data: { x: "q" } } });
  await send("dry run", "PUT", "configmaps/a?dryRun=All", { body: map({ x: "d" }) });
  await send("delete", "DELETE", "configmaps/a", { body: { propagationPolicy: "Background" } });
  await send("delete a collection", "DELETE", "configmaps?labelSelector=none");
}

async function useSubresources(session: Session, send: Send): Promise<void> {
  const spec = { containers: [{ name: "c", image: "x" }] };
  await send("create a pod", "POST", "pods", { body: { metadata: { name: "p" }, spec } });
  await session.until(async () => (await session.read("pods/p")).status?.phase === "Running");
  const eviction = { body: { metadata: { name: "p" } } };
  await send("evict", "POST", "pods/p/eviction?dryRun=All", eviction);
  await send("request a token", "POST", "serviceaccounts/default/token", {
    body: { spec: {} },
    only: ({ kind }) => kind,
  });
  await send("delete a pod", "DELETE", "pods/p?gracePeriodSeconds=0", { only: ({ kind }) => kind });
  const selector = { matchLabels: { a: "b" } };
  const template = { metadata: { labels: { a: "b" } }, spec };
  const body = { metadata: { name: "d" }, spec: { replicas: 0, selector, template } };
  await send("create a deployment", "POST", "apps/v1/deployments", { body });
  const scale = { patch: "merge", body: { spec: { replicas: 1 } } } as const;
  await send("scale", "PATCH", "apps/v1/deployments/d/scale", scale);
}

async function followResponses(session: Session, kind: string): Promise<void> {
  const create = async (label: string, annotations: Json) => {
    const name = label.replace(" ", "-");
    const body = { metadata: { name, annotations }, data: { x: "y" } };
    await session.send("POST", "configmaps", { body, label });
  };
  for (const [index, one] of RESPONSES.entries()) {
    await create(`answer ${index}`, { answer: JSON.stringify(one) });
  }
  if (kind === "validating") return;
  for (const [index, one] of PATCHES.entries()) {
    await create(`patch ${index}`, { patch: JSON.stringify(one) });
  }
}

/** A review without its server-specific fields. */
function withoutOwn({ uid: _uid, userInfo, ...request }: Json): Json {
  const cleaned = clean({ ...request, user: userInfo.username });
  for (const part of [cleaned.object, cleaned.oldObject]) delete part?.metadata?.generation;
  return cleaned;
}
