/**
 * Reads of components in this process from groups of aggregated servers, such as metrics. Calls are
 * read-only and have a timeout.
 */
import type { ApiCall } from "../../api/call.ts";
import type { APIService } from "../../api/kinds/extensions/api_service.ts";
import { parseExactJson } from "../../api/large_integers.ts";
import {
  ApiError,
  internalError,
  methodNotServed,
  serviceUnavailable,
  type Status,
} from "../../api/status.ts";
import { requestLineOf } from "../requests/call_request.ts";
import type { ApiResponse } from "../requests/message.ts";
import type { VerbResponse } from "../storage/responses.ts";
import type { Aggregation } from "./services.ts";

const TIMEOUT_MILLIS = 30_000;
const NO_BODY = new Uint8Array(0);

/**
 * Errors: rejects with ApiError: that server's own, 405 for writes, 503 if there is no response.
 */
export async function readElsewhere(
  aggregation: Pick<Aggregation, "forward">,
  service: APIService,
  call: ApiCall,
): Promise<VerbResponse> {
  if (call.verb !== "get" && call.verb !== "list") throw methodNotServed();
  const line = requestLineOf(call);
  const response = await aggregation.forward(service, {
    ...line,
    header: (name) => name === "accept" ? "application/json" : undefined,
    body: NO_BODY,
    user: call.user,
  }, TIMEOUT_MILLIS);
  const text = await textOf(response);
  const parsed = parse(text);
  if (response.status >= 400) throw failureOf(response.status, parsed, text);
  if (parsed === undefined) throw internalError(`${line.path}: the response is not JSON`);
  if (call.verb === "get") return { kind: "plain", object: parsed, created: false };
  return { kind: "plainList", items: parsed.items ?? [], metadata: parsed.metadata ?? {} };
}

async function textOf({ body }: ApiResponse): Promise<string> {
  const decoder = new TextDecoder();
  if (body.kind === "bytes") return decoder.decode(body.bytes);
  if (body.kind === "chunks") throw new Error("assertion: responses of other servers are streams");
  let text = "";
  for await (const chunk of body.stream) text += decoder.decode(chunk, { stream: true });
  return text + decoder.decode();
}

// deno-lint-ignore no-explicit-any
function parse(text: string): any {
  try {
    return parseExactJson(text);
  } catch {
    return undefined;
  }
}

function failureOf(code: number, response: Status | undefined, text: string): ApiError {
  if (response?.kind === "Status") return new ApiError({ ...response, code });
  const message = text.trim() || `the server returned status ${code}`;
  return code === 503
    ? serviceUnavailable(message)
    : new ApiError({ ...internalError(message).status, message, code });
}
