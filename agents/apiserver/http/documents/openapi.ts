/**
 * The paths of the OpenAPI documents, for local and aggregated groups. Documents are rebuilt only
 * after a change. Local groups take precedence over aggregated ones.
 * Source: kube-aggregator's controllers/openapi{,v3} (v1.36).
 */
import type { Resource } from "../../../api/resource.ts";
import { buildOpenApiV2, encodeOpenApiV2 } from "../../../api/schema/openapi_v2.ts";
import {
  buildOpenApiV3,
  hashText,
  openApiV3Url,
  openApiV3Versions,
  type VersionDocument,
} from "../../../api/schema/openapi_v3.ts";
import { notAcceptable } from "../../../api/status.ts";
import { mergeOpenApiV2, type OpenApiV2 } from "../../aggregation/plan_openapi.ts";
import type { Aggregation } from "../../aggregation/services.ts";
import type { Dependencies } from "../../dependencies.ts";
import {
  type ApiRequest,
  type ApiResponse,
  bytesResponse,
  JSON_TYPE,
  jsonResponse,
  textResponse,
} from "../../requests/message.ts";
import { ofResources } from "./of_resources.ts";

const V2_TYPE = "application/com.github.proto-openapi.spec.v2@v1.0+protobuf";
/**
 * Unlike the requested type, this is a valid media type: Go's clients can't parse one with an at
 * sign.
 */
const V2_RESPONSE = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf";

const NO_BYTES = new Uint8Array(0);

export type OpenApiResponse = ApiResponse | Promise<ApiResponse> | null;

interface Parts {
  readonly deps: Pick<Dependencies, "served">;
  readonly aggregation: Pick<Aggregation, "documents" | "forward">;
}

/** Texts of the version 3 documents; those of built-in groups are created once. */
class Documents {
  readonly #own: VersionDocument[];
  readonly #texts = new Map<string, string>();
  readonly #added: () => { versions: VersionDocument[]; texts: Map<string, string> };
  readonly index: () => unknown;

  constructor(readonly parts: Parts) {
    const { deps, aggregation } = parts;
    this.#own = openApiV3Versions(deps.served.builtIn);
    this.#added = ofResources(deps.served, () => ({
      versions: openApiV3Versions(deps.served.custom),
      texts: new Map(),
    }));
    this.index = ofResources(deps.served, () => this.#makeIndex(), () => revisionOf(aggregation));
  }

  answer(path: string, request: ApiRequest): OpenApiResponse {
    const text = this.#text(path);
    if (text !== undefined) return textResponse(200, text, JSON_TYPE);
    const { aggregation } = this.parts;
    for (const { service, v3, converted } of aggregation.documents.openApi) {
      if (Object.hasOwn(v3, path)) return aggregation.forward(service, request);
      const { group, version } = service.spec!;
      if (converted !== null && path === `apis/${group}/${version}`) {
        return textResponse(200, converted, JSON_TYPE);
      }
    }
    return null;
  }

  #makeIndex(): unknown {
    const urls: Record<string, string> = {};
    for (const { path } of [...this.#own, ...this.#added().versions]) {
      urls[path] = openApiV3Url(path, this.#text(path)!);
    }
    for (const { service, v3, converted } of this.parts.aggregation.documents.openApi) {
      for (const [path, url] of Object.entries(v3)) urls[path] ??= url;
      const { group, version } = service.spec!;
      const path = `apis/${group}/${version}`;
      if (converted !== null) urls[path] ??= openApiV3Url(path, converted);
    }
    const paths = Object.entries(urls).map(([path, url]) => [path, { serverRelativeURL: url }]);
    return { paths: Object.fromEntries(paths) };
  }

  #text(path: string): string | undefined {
    const own = this.#own.find((entry) => entry.path === path);
    const { builtIn, custom } = this.parts.deps.served;
    if (own !== undefined) return this.#make(this.#texts, builtIn, own);
    const { versions, texts } = this.#added();
    const added = versions.find((entry) => entry.path === path);
    return added === undefined ? undefined : this.#make(texts, custom, added);
  }

  #make(texts: Map<string, string>, custom: readonly Resource[], of: VersionDocument): string {
    let text = texts.get(of.path);
    if (text === undefined) texts.set(of.path, text = JSON.stringify(buildOpenApiV3(custom, of)));
    return text;
  }
}

function revisionOf({ documents }: Parts["aggregation"]): string {
  return String(documents.openApiRevision);
}

type Add = (
  path: string,
  handler: (request: ApiRequest, parameters: Record<string, string>) => OpenApiResponse,
) => void;

export function addOpenApi(get: Add, parts: Parts): void {
  const documents = new Documents(parts);
  get("/openapi/v3", () => jsonResponse(200, documents.index()));
  get("/openapi/v3/:path{.+}", (request, { path }) => documents.answer(path, request));
  addV2(get, parts);
}

function addV2(get: Add, { deps, aggregation }: Parts): void {
  const own = ofResources(deps.served, buildOpenApiV2);
  const make = () =>
    aggregation.documents.openApi.reduce<OpenApiV2>(
      (merged, { v2 }) => v2 === null ? merged : mergeOpenApiV2(merged, v2),
      own(),
    );
  const beside = () => revisionOf(aggregation);
  const documentOf = ofResources(deps.served, make, beside);
  const jsonOf = ofResources(deps.served, () => JSON.stringify(documentOf()), beside);
  const encodedOf = ofResources(deps.served, () => encodeOpenApiV2(documentOf()), beside);
  const etagOf = ofResources(deps.served, () => hashText(jsonOf()), beside);
  get("/openapi/v2", (request) => {
    const accept = request.header("accept") ?? JSON_TYPE;
    const isProtobuf = accept.includes("proto-openapi.spec.v2");
    if (!isProtobuf && !/application\/json|\*\/\*/.test(accept)) {
      throw notAcceptable([JSON_TYPE, V2_TYPE]);
    }
    const etag = `"${etagOf()}${isProtobuf ? "-protobuf" : ""}"`;
    const headers = ["etag", etag, "vary", "Accept"];
    const response = request.header("if-none-match") === etag
      ? { ...bytesResponse(200, NO_BYTES, JSON_TYPE), status: 304 }
      : isProtobuf
      ? bytesResponse(200, encodedOf(), V2_RESPONSE)
      : textResponse(200, jsonOf(), JSON_TYPE);
    return { ...response, headers };
  });
}
