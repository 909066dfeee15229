/**
 * Completes a request's audit trail when the response is sent, and sets its Audit-Id. For a stream
 * or a session, the trail is completed when it ends.
 */
import type { ApiCall } from "../../api/call.ts";
import type { Resource } from "../../api/resource.ts";
import type { ApiResponse } from "../requests/message.ts";
import { serve, type VerbResponse } from "../storage/responses.ts";
import { apiVersionOf } from "../../api/resource_names.ts";
import type { AuditTrail, ResponseObject } from "../requests/trail.ts";

/** Records the request's object; called before the verb, which fills in missing fields. */
export function recordRequest(trail: AuditTrail, call: ApiCall): void {
  if (call.verb === "create" || call.verb === "update") trail.requested(call.object);
  else if (call.verb === "patch") trail.requested(call.patch);
  else if (call.verb === "delete" || call.verb === "deletecollection") {
    trail.requested({ kind: "DeleteOptions", apiVersion: "v1", ...call.options });
  }
}

/** The result of a verb, in the served version. */
export function answeredObject(resource: Resource, result: VerbResponse): ResponseObject {
  switch (result.kind) {
    case "stored":
      return { kind: "object", object: serve(resource, result.stored) };
    case "plain":
      return { kind: "object", object: result.object };
    case "plainList":
    case "list": {
      const { kind } = resource;
      const { metadata } = result;
      const head = { kind: `${kind}List`, apiVersion: apiVersionOf(resource), metadata };
      const items = result.kind === "list"
        ? result.items.map((stored) => serve(resource, stored))
        : result.items;
      return { kind: "list", head, items };
    }
  }
}

/** @returns a Promise if the response has to wait for audit backends */
export function followResponse(
  trail: AuditTrail,
  response: ApiResponse,
): ApiResponse | Promise<ApiResponse> {
  const followed = withTrail(trail, response);
  const { settled } = trail;
  return settled === undefined ? followed : settled.then(() => followed);
}

function withTrail(trail: AuditTrail, response: ApiResponse): ApiResponse {
  const headers = [...response.headers, "audit-id", trail.id];
  const { body, status, upgraded } = response;
  if (upgraded !== undefined) {
    trail.started(status);
    upgraded.once("close", () => trail.complete(status));
    return response;
  }
  if (body.kind !== "stream") {
    trail.complete(status);
    return { ...response, headers };
  }
  trail.started(status);
  const { stream } = body;
  const followed = {
    // The sender of a stream always closes it, at its end or earlier.
    close() {
      stream.close();
      trail.complete(status);
    },
    [Symbol.asyncIterator]: () => stream[Symbol.asyncIterator](),
  };
  return { ...response, headers, body: { kind: "stream", stream: followed } };
}
