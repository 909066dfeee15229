/** Actions that remove a constraint of a pending pod from the pod or from its workload. */
import { isStateTaint } from "../../../api/placement.ts";
import type { Action } from "./actions.ts";
import { MANAGER, objectPath } from "./data/paths.ts";

interface PodSpec {
  readonly tolerations?: readonly object[];
}

export interface Fix {
  readonly label: string;
  /** {} names the object. */
  readonly question: string;
  /** The merge patch of a pod's spec. */
  readonly patchOf: (spec: PodSpec) => object;
}

/** The consequences of a change, for each kind that allows it. */
const EFFECTS: Readonly<Record<string, string>> = {
  Pod: "",
  Deployment: " All its pods are replaced.",
  StatefulSet: " All its pods are replaced, after you have deleted the pending one.",
};

/**
 * PURE.
 * @param demand a constraint, as the explanation names it
 * @param kind of the pod's workload
 */
export function fixOf(demand: string, kind: string): Fix | null {
  if (!Object.hasOwn(EFFECTS, kind)) return null;
  const [, taint, key, value, effect] =
    /^untolerated taint (([^=:\s]+)(?:=([^:\s]+))?:(\w+))$/.exec(demand) ?? [];
  if (taint !== undefined && !isStateTaint(key)) {
    const added = { key, operator: "Equal", value, effect };
    return {
      label: "Add toleration",
      question: `Let {} tolerate the taint ${taint}?${EFFECTS[kind]}`,
      patchOf: ({ tolerations = [] }) => ({ tolerations: [...tolerations, added] }),
    };
  }
  const [, label] = /^nodeSelector ([^=\s]+)=\S*$/.exec(demand) ?? [];
  // The selector of an existing pod can't be removed.
  if (label === undefined || kind === "Pod") return null;
  return {
    label: "Remove selector",
    question: `Remove the ${demand} from {}?${EFFECTS[kind]}`,
    patchOf: () => ({ nodeSelector: { [label]: null } }),
  };
}

/** @param onDone is called after the change */
export function actionOf({ label, patchOf, question }: Fix, onDone: () => void): Action {
  return {
    ...{ label, key: "", verb: "patch", applies: () => true, confirm: question },
    async run(session, { resource, namespace, name }) {
      const path = objectPath(resource, namespace, name);
      const { metadata: { resourceVersion }, spec } = await session.json(path);
      const change = resource.kind === "Pod"
        ? patchOf(spec)
        : { template: { spec: patchOf(spec.template.spec) } };
      await session.request(`${path}?${MANAGER}`, {
        method: "PATCH",
        body: { metadata: { resourceVersion }, spec: change },
        contentType: "application/merge-patch+json",
      });
      onDone();
    },
  };
}
