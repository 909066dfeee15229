/**
 * `componentstatuses`: the health of the control plane's components, checked at each request.
 * Source: registry/core/componentstatus (v1.36).
 */
import type { ApiCall, CallTarget, ListOptions } from "../../../api/call.ts";
import type { KubeObject } from "../../../api/meta.ts";
import { notFound } from "../../../api/status.ts";
import type { ComponentHealth } from "../../interfaces.ts";
import type { VerbResponse } from "../../storage/responses.ts";
import type { Dependencies } from "../../dependencies.ts";
import { selectionOf } from "../selection.ts";

/** Errors: throws ApiError 404, with upstream's singular. */
function getComponent(components: Dependencies["components"], target: CallTarget): VerbResponse {
  const found = components().find(({ name }) => name === target.name);
  if (found === undefined) throw notFound({ group: "", resource: "componentstatus" }, target.name);
  return { kind: "plain", object: statusOf(found), created: false };
}

/** Errors: throws ApiError 400 for selectors that can't be read. */
function listComponents(
  components: Dependencies["components"],
  target: CallTarget,
  options: ListOptions,
): VerbResponse {
  const { matches = () => true } = selectionOf(target, options);
  const items = components().map(statusOf).filter(matches);
  return { kind: "plainList", items, metadata: { resourceVersion: "" } };
}

function statusOf({ name, problem }: ComponentHealth): KubeObject {
  const condition = problem === null
    ? { type: "Healthy", status: "True", message: "ok" }
    : { type: "Healthy", status: "False", error: problem };
  return {
    apiVersion: "v1",
    kind: "ComponentStatus",
    metadata: { name },
    conditions: [condition],
  };
}

/** Errors: rejects with ApiError. */
export async function readComponentStatuses(
  deps: Pick<Dependencies, "components">,
  call: ApiCall,
): Promise<VerbResponse> {
  if (call.verb === "list") return await listComponents(deps.components, call, call.options);
  return getComponent(deps.components, call);
}
