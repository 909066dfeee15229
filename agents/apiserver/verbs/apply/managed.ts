/**
 * Field ownership: records the fields that a create, an update or a patch sets in
 * metadata.managedFields. A write without a manager, from a component in this process, is tracked
 * only on objects that have been applied. Events are never tracked: they are many and short-lived,
 * and two kinds share one record with different field names.
 * Source: apiserver's endpoints/handlers (create, update, patch), v1.36.
 */
import type { CallTarget, WriteOptions } from "../../../api/call.ts";
import { componentOf } from "../../../api/component_users.ts";
import type { KubeObject } from "../../../api/meta.ts";
import { trackUpdate } from "../../../api/patch/apply/apply.ts";
import type { Clock } from "../../interfaces.ts";
import { apiVersionOf } from "../../../api/resource_names.ts";
import { formatTime } from "../meta_rules.ts";

/** A write's options for field ownership, in addition to those of the query. */
export interface ChangeOptions extends WriteOptions {
  /** The draft's managedFields are complete, and must not be changed. */
  readonly isApply?: boolean;
  /** The subresource in the client's request, if the object is changed as a whole. */
  readonly spokenTo?: string;
}

interface DraftParts {
  readonly target: CallTarget;
  readonly options: ChangeOptions;
  readonly draft: KubeObject;
  /** null on create. */
  readonly old: KubeObject | null;
}

/** Sets a draft's managedFields; called when defaults are filled and restored parts are back. */
export function trackDraft(clock: Clock, parts: DraftParts): void {
  const { target, options, draft, old } = parts;
  const { resource } = target;
  if (options.isApply || resource.rules.isUntracked) return;
  const name = options.fieldManager ?? options.agentName ?? unnamedManager(target, old);
  if (name === null) return;
  const managedFields = trackUpdate({
    typeName: resource.typeName,
    shape: resource.custom?.shape,
    old,
    next: draft,
    manager: managerOf(target, options, name),
    time: formatTime(clock.nowMillis()),
    ignored: ignoredFields(target, old === null),
  });
  if (managedFields === undefined) delete draft.metadata.managedFields;
  else draft.metadata.managedFields = managedFields as KubeObject["metadata"]["managedFields"];
}

/**
 * The manager of a component that sets none, which is only needed if an applied field could change
 * its owner.
 */
function unnamedManager(target: CallTarget, old: KubeObject | null): string | null {
  const isApplied = old?.metadata.managedFields?.some((entry) => entry.operation === "Apply");
  if (!isApplied) return null;
  return componentOf(target.user)?.program ?? target.user.name.split(":").pop()!;
}

/** The writer, as identified in managedFields. */
export function managerOf(target: CallTarget, options: ChangeOptions, name: string) {
  return {
    name,
    apiVersion: apiVersionOf(target.resource),
    subresource: options.spokenTo ?? target.subresource,
  };
}

/** Top-level fields that an endpoint does not write. */
export function ignoredFields(target: CallTarget, isCreate: boolean): readonly string[] {
  if (target.subresource === "status") return ["spec", "data"];
  const hasStatus = target.resource.subresources.some((subresource) =>
    subresource.name === "status"
  );
  return hasStatus && (isCreate || target.subresource === "") ? ["status"] : [];
}
