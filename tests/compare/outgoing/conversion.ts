/** The requests that conversion webhooks receive, and the effect of Go's forms of a response. */
import { type HookResponse, startWebhookServer } from "../../fakes/webhook_server.ts";
import type { Json } from "../peer.ts";
import type { Case } from "../play.ts";
import type { Session } from "../session.ts";
import { noteExactly, wholeRequest } from "./received.ts";

const DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

export const CONVERSION_CASES: readonly Case[] = [["v1", "v1beta1"], ["v9", "v1beta1", "v1"]].map(
  (versions) => ({
    name: `conversion by ${versions.join(", ")}`,
    run: (session) => convert(session, versions),
  }),
);

function answer({ desiredAPIVersion: apiVersion, objects }: Json): HookResponse {
  const convertedObjects = objects.map((object: Json) => ({
    ...object,
    apiVersion,
    metadata: { ...object.metadata, labels: null, annotations: null },
    status: null,
  }));
  return { response: { convertedObjects, result: { status: "Success", details: null } } };
}

async function convert(session: Session, conversionReviewVersions: string[]): Promise<void> {
  const server = await startWebhookServer(answer);
  session.cleanups.push(() => server.close());
  const group = `${session.namespace}.example.com`;
  const schema = {
    openAPIV3Schema: {
      type: "object",
      properties: { spec: { type: "object" }, status: { type: "object" } },
    },
  };
  const clientConfig = { url: `${server.url}/convert`, caBundle: server.caBundle };
  const spec = {
    group,
    scope: "Namespaced",
    names: { plural: "widgets", kind: "Widget" },
    versions: ["v1", "v2"].map((name) => ({ name, served: true, storage: name === "v1", schema })),
    conversion: { strategy: "Webhook", webhook: { clientConfig, conversionReviewVersions } },
  };
  const name = `widgets.${group}`;
  session.cleanups.push(() => session.send("DELETE", `${DEFINITIONS}/${name}`, { isQuiet: true }));
  await session.send("POST", DEFINITIONS, { body: { metadata: { name }, spec }, isQuiet: true });
  const metadata = { name: "a", labels: { a: "b" } };
  const body = { apiVersion: `${group}/v1`, kind: "Widget", metadata, spec: {} };
  const create = () => session.send("POST", `${group}/v1/widgets`, { body, isQuiet: true });
  await session.until(async () => (await create()).code === 201);
  const { json } = await session.send("GET", `${group}/v2/widgets/a`, { isQuiet: true });
  noteExactly(session, "converted", json);
  const last = server.seen.findLast(({ request }) => request.desiredAPIVersion === `${group}/v2`);
  noteExactly(session, "review", wholeRequest(last!));
}
