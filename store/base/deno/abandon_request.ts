/**
 * Deno 2.9 sends a request again when its reused connection closes before the response, also if
 * the caller has destroyed the request, and whatever its method. It reports no error then.
 */
import type { ClientRequest } from "node:http";

/** Ends a request for good. Use it instead of `destroy` if the agent keeps connections. */
export function abandonRequest(outgoing: ClientRequest, error?: Error): void {
  outgoing.reusedSocket = false;
  outgoing.destroy(error);
}
