/** Passes the routes of forks and advice to their handler, for administrators only. */
import type { Authorizer } from "../auth/authorize.ts";
import { authorize } from "../auth/authorize_request.ts";
import type { ApiRequest, ApiResponse } from "../requests/message.ts";

export const FORK_ROUTES = "/balsa/v1/";

const EVERYTHING = { verb: "*", group: "*", resource: "*", subresource: "" };

/**
 * A fork shows all objects, and runs on the server's machine: permission for the path is not enough.
 * Errors: rejects with ApiError.
 */
export async function serveForks(
  handle: (request: ApiRequest) => Promise<ApiResponse>,
  authorizer: Authorizer,
  request: ApiRequest,
): Promise<ApiResponse> {
  const access = { ...EVERYTHING, user: request.user, namespace: "", name: "" };
  await authorize(authorizer, request, access);
  return await handle(request);
}
