/** A fault for Deno's `--preload`: the sync of a StatefulSet with the name `endless` never ends. */
import { statefulSetController } from "../../agents/controller_manager/apps/stateful_set/plan_stateful_set.ts";
import type { Controller } from "../../agents/runtime/controller.ts";

const { plan } = statefulSetController;
const faulty: Controller["plan"] = (key, input) => {
  while (key.endsWith("/endless"));
  return plan(key, input);
};
Object.assign(statefulSetController, { plan: faulty });
