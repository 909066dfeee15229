/**
 * Encodes discovery documents and the version in the media type that a request accepts.
 * Source: apiserver's endpoints/discovery and server/routes/version.go (v1.36).
 */
import { encodeObject } from "../../../api/schema/protobuf_encode.ts";
import { notAcceptable } from "../../../api/status.ts";
import {
  type ApiRequest,
  type ApiResponse,
  bytesResponse,
  JSON_TYPE,
  jsonResponse,
} from "../../requests/message.ts";
import { encodeValue } from "../formats/encode.ts";
import { MEDIA_TYPES, negotiate, OFFERS } from "../formats/negotiate.ts";
import { META_TYPES } from "../formats/protobuf.ts";

/** Parameters of the media types are ignored. */
const ACCEPTS_JSON = /(?:^|,)\s*(?:application\/json|\*\/\*)\s*(?:[;,]|$)/;

/**
 * @param document an APIVersions, APIGroupList, APIGroup or APIResourceList
 * @returns null without a document
 * Errors: throws ApiError 406.
 */
export function discoveryResponse({ header }: ApiRequest, document: unknown): ApiResponse | null {
  if (document === undefined) return null;
  const { format } = negotiate(header("accept"), OFFERS.document);
  if (format !== "protobuf") return encodeValue(200, document, { format });
  const object = document as { readonly kind: string };
  return bytesResponse(200, encodeObject(META_TYPES + object.kind, object), MEDIA_TYPES.protobuf);
}

/** Errors: throws ApiError 406 unless the request accepts JSON. */
export function versionResponse({ header }: ApiRequest, version: object): ApiResponse {
  if (!ACCEPTS_JSON.test(header("accept") || JSON_TYPE)) throw notAcceptable([JSON_TYPE]);
  return jsonResponse(200, version, true);
}
