/** An aggregated API server with the kind Note, in any number of groups. It can be unavailable. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { KubeObject } from "../../../agents/api/meta.ts";

const PATH = /^\/apis\/([^/]+)\/v1(?:\/namespaces\/([^/]+))?(\/notes)?(?:\/([^/]+))?$/;
const VERBS = ["get", "list", "watch", "delete", "deletecollection"];
const HEADERS = { "content-type": "application/json" };
/** kube-controller-manager requests this type, and can't decode others in a watch. */
const METADATA = { apiVersion: "meta.k8s.io/v1", kind: "PartialObjectMetadata" };

type Type = typeof METADATA;

interface Change {
  readonly type: "ADDED" | "DELETED";
  readonly object: KubeObject;
}

export class NotesApi {
  readonly #groups = new Map<string, Notes>();

  /** Serves the group from now on. */
  of(group: string): Notes {
    if (!this.#groups.has(group)) this.#groups.set(group, new Notes(`${group}/v1`));
    return this.#groups.get(group)!;
  }

  handle(request: IncomingMessage, response: ServerResponse): void {
    request.resume();
    const url = new URL(request.url ?? "/", "https://notes");
    const notes = this.#groups.get(PATH.exec(url.pathname)?.[1] ?? "");
    if (notes === undefined) fail(response, 404, "NotFound");
    else notes.handle(url, request, response);
  }
}

/** The objects of one group, which are all in one namespace. */
export class Notes {
  readonly #type: Type;
  readonly #objects = new Map<string, KubeObject>();
  /** The first has resourceVersion 2, since 0 is not a version of a list. */
  readonly #changes: Change[] = [];
  readonly #watches = new Map<ServerResponse, (change: Change) => void>();
  #isAvailable = true;

  constructor(apiVersion: string) {
    this.#type = { apiVersion, kind: "Note" };
  }

  setAvailable(isAvailable: boolean): void {
    this.#isAvailable = isAvailable;
    for (const response of this.#watches.keys()) response.end();
    this.#watches.clear();
  }

  has(name: string): boolean {
    return this.#objects.has(name);
  }

  add(metadata: KubeObject["metadata"]): KubeObject {
    const uid = `${metadata.namespace}-${this.#changes.length}`;
    const object = this.#publish("ADDED", { ...metadata, uid });
    this.#objects.set(metadata.name!, object);
    return object;
  }

  delete(name: string): void {
    this.#publish("DELETED", this.#objects.get(name)!.metadata);
    this.#objects.delete(name);
  }

  #publish(type: Change["type"], metadata: KubeObject["metadata"]): KubeObject {
    const resourceVersion = String(this.#changes.length + 2);
    const object = { ...this.#type, metadata: { ...metadata, resourceVersion } };
    this.#changes.push({ type, object });
    for (const send of this.#watches.values()) send({ type, object });
    return object;
  }

  handle(url: URL, { method, headers }: IncomingMessage, response: ServerResponse): void {
    if (!this.#isAvailable) return fail(response, 503, "ServiceUnavailable");
    if (method !== "GET" && method !== "DELETE") return fail(response, 405, "MethodNotAllowed");
    const [, , namespace, plural, name] = PATH.exec(url.pathname)!;
    if (plural === undefined) return respond(response, this.#discovery());
    const type = headers.accept?.includes(METADATA.kind) ? METADATA : this.#type;
    if (url.searchParams.has("watch")) return this.#watch(url.searchParams, type, response);
    const items = [...this.#objects.values()].filter(({ metadata }) =>
      (namespace === undefined || namespace === metadata.namespace) &&
      (name === undefined || name === metadata.name)
    ).map((object) => ({ ...object, ...type }));
    if (name !== undefined && items.length === 0) return fail(response, 404, "NotFound");
    if (method === "DELETE") items.forEach(({ metadata }) => this.delete(metadata.name!));
    const metadata = { resourceVersion: String(this.#changes.length + 1) };
    respond(response, name ? items[0] : { ...type, kind: `${type.kind}List`, metadata, items });
  }

  #discovery(): object {
    const notes = { name: "notes", singularName: "note", kind: "Note", namespaced: true };
    const resources = [{ ...notes, verbs: VERBS }];
    const groupVersion = this.#type.apiVersion;
    return { apiVersion: "v1", kind: "APIResourceList", groupVersion, resources };
  }

  #watch(query: URLSearchParams, shown: Type, response: ServerResponse): void {
    // Like a server without the feature WatchList.
    if (query.has("sendInitialEvents")) return fail(response, 422, "Invalid");
    response.writeHead(200, HEADERS).flushHeaders();
    const send = ({ type, object }: Change) =>
      void response.write(`${JSON.stringify({ type, object: { ...object, ...shown } })}\n`);
    this.#changes.slice(Math.max(Number(query.get("resourceVersion")) - 1, 0)).forEach(send);
    this.#watches.set(response, send);
    response.on("close", () => this.#watches.delete(response));
  }
}

function respond(response: ServerResponse, body: object, code = 200): void {
  response.writeHead(code, HEADERS).end(JSON.stringify(body));
}

function fail(response: ServerResponse, code: number, reason: string): void {
  const status = { status: "Failure", reason, message: reason, code };
  respond(response, { apiVersion: "v1", kind: "Status", ...status }, code);
}
