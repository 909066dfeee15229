/** Rejects objects that a component of this process would otherwise have to ignore. */
import { equalJson } from "../../api/json_values.ts";
import type { KubeObject } from "../../api/meta.ts";
import { type AdmissionPlugin, rejection } from "./admission.ts";

export interface ObjectCheck {
  readonly group: string;
  /** @returns why the component can't use an object of that group; null = it can */
  readonly problemOf: (object: KubeObject) => string | null;
}

/** An update that keeps the spec passes, so that an earlier object can lose its finalizers. */
export function objectCheck({ group, problemOf }: ObjectCheck): AdmissionPlugin {
  return {
    name: "ObjectCheck",
    validate(request) {
      const { object, old, resource, subresource } = request;
      if (resource.group !== group || subresource !== "" || object === null) return;
      if (old && equalJson(old.spec, object.spec)) return;
      const problem = problemOf(object);
      if (problem !== null) throw rejection(request, problem);
    },
  };
}
