/**
 * The server's own writes: the verbs, audited and counted like requests of upstream's loopback
 * client. Errors: each rejects with ApiError.
 */
import type { CallTarget, DeleteOptions } from "../../api/call.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { WriteDependencies } from "../dependencies.ts";
import type { VerbResponse } from "../storage/responses.ts";
import { type ApplyCall, applyObject } from "./apply/apply.ts";
import { createObject } from "./create.ts";
import { deleteObject } from "./delete.ts";
import { updateObject } from "./update.ts";

export function createOwn(
  deps: WriteDependencies,
  target: CallTarget,
  object: KubeObject,
): Promise<VerbResponse> {
  return deps.calls.run(
    { ...target, verb: "create", object, options: {} },
    (call) => createObject(deps, call, object, {}),
  );
}

export function updateOwn(
  deps: WriteDependencies,
  target: CallTarget,
  object: KubeObject,
): Promise<VerbResponse> {
  return deps.calls.run(
    { ...target, verb: "update", object, options: {} },
    (call) => updateObject(deps, call, object, {}),
  );
}

export function applyOwn(
  deps: WriteDependencies,
  target: CallTarget,
  apply: ApplyCall,
): Promise<VerbResponse> {
  const { config: patch, force, options } = apply;
  return deps.calls.run(
    { ...target, verb: "patch", patchType: "application/apply-patch+yaml", patch, force, options },
    (call) => applyObject(deps, call, apply),
  );
}

export function deleteOwn(
  deps: WriteDependencies,
  target: CallTarget,
  options: DeleteOptions = {},
): Promise<VerbResponse> {
  return deps.calls.run(
    { ...target, verb: "delete", options },
    (call) => deleteObject(deps, call, options),
  );
}
