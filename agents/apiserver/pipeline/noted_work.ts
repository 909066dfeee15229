/** The names of requests and calls in reports of long turns. */
import type { ApiCall } from "../../api/call.ts";
import type { Work } from "../../machine/turns/current_work.ts";
import type { ApiRequest } from "../requests/message.ts";

const component = "apiserver";

export function workOfRequest({ method, path }: ApiRequest): Work {
  return { component, object: `${method} ${path}` };
}

export function workOfCall(call: ApiCall): Work {
  const { namespace, resource, user, verb } = call;
  // The body is not validated yet.
  const metadata = verb === "create" ? call.object.metadata : undefined;
  const given: unknown = metadata?.name || metadata?.generateName;
  const name = call.name || (typeof given === "string" ? given : "");
  return { component, object: `${verb} ${resource.plural} ${namespace}/${name} by ${user.name}` };
}
