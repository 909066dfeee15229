/**
 * Sets the condition `Dangling` of each FlowSchema: whether its priority level exists.
 * Source: apiserver's util/flowcontrol/apf_controller.go (v1.36).
 */
import { setCondition } from "../../api/conditions.ts";
import { flowSchemas } from "../../api/resources.ts";
import type { FlowSchema, FlowSchemaCondition } from "../../api/schema/generated/flowcontrol_v1.ts";
import { APISERVER } from "../auth/authorize.ts";
import { copyJson, equalJson } from "../../api/json_values.ts";
import type { WriteDependencies } from "../dependencies.ts";
import { updateOwn } from "../verbs/own_writes.ts";

/** @param hasLevel whether a priority level of a name exists */
export async function reportDangling(
  deps: WriteDependencies,
  schemas: readonly FlowSchema[],
  hasLevel: (name: string) => boolean,
): Promise<void> {
  await Promise.all(schemas.map(async (schema) => {
    const level = schema.spec.priorityLevelConfiguration.name;
    const known = schema.status?.conditions;
    const wanted = danglingCondition(level, hasLevel(level));
    const conditions = setCondition(known, wanted, deps.clock.nowMillis());
    if (!equalJson(conditions, known)) await writeStatus(deps, schema, { conditions });
  }));
}

function danglingCondition(level: string, isThere: boolean): FlowSchemaCondition {
  const reference = "This FlowSchema references the PriorityLevelConfiguration object named " +
    JSON.stringify(level);
  return isThere
    ? { type: "Dangling", status: "False", reason: "Found", message: `${reference} and it exists` }
    : {
      type: "Dangling",
      status: "True",
      reason: "NotFound",
      message: `${reference} but there is no such object`,
    };
}

async function writeStatus(
  deps: WriteDependencies,
  schema: FlowSchema,
  status: FlowSchema["status"],
): Promise<void> {
  const name = schema.metadata.name!;
  const target = {
    resource: flowSchemas,
    subresource: "status",
    namespace: "",
    name,
    user: APISERVER,
  };
  try {
    await updateOwn(deps, target, { ...copyJson(schema), status });
  } catch (error) {
    // Another writer was faster; its event triggers the next update.
    deps.log("debug", "failed to update the status of a FlowSchema; trying again", {
      name,
      error: String(error),
    });
  }
}
