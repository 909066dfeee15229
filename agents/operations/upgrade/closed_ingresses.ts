/** Warnings of `balsa upgrade` about Ingresses with protections that can't be applied. */
import { planOthers, SERVE_WITHOUT } from "../../addons/ingress/plan/annotations.ts";
import { planIngress, REJECTED_PATTERN } from "../../addons/ingress/plan/plan_ingress.ts";
import { isOurs } from "../../addons/ingress/plan/plan_table.ts";
import { extendProtections } from "../../addons/ingress/plan/protections.ts";
import { ingressClasses, ingresses, services } from "../../api/resources.ts";
import type { Ingress, IngressClass, Service } from "../../api/types.ts";
import type { Client } from "../../client/client.ts";
import { objectKey } from "../../client/lister.ts";
import { messageOf } from "../../machine/log.ts";

/** @returns lines for the user; none if no Ingress is affected */
export async function describeClosedIngresses(client: Client): Promise<readonly string[]> {
  try {
    const { items: classes } = await client.list<IngressClass>(ingressClasses);
    const { items } = await client.list<Ingress>(ingresses);
    const served = items.filter((one) => isOurs(one, classes));
    const paths = describeClosedPaths(served, (await client.list<Service>(services)).items);
    const lines = served.flatMap((one) => {
      const { refused } = planOthers(one.metadata.annotations ?? {});
      return refused.length === 0 ? [] : [`  ${objectKey(one)}: ${refused.join(",")}`];
    });
    return lines.length === 0 ? paths : [
      ...paths,
      "warning: releases after 1.1.0 deny all requests to these Ingresses, because they can't " +
      "apply their protections:",
      ...lines,
      `replace these annotations, or list them in the annotation ${SERVE_WITHOUT}`,
    ];
  } catch (error) {
    return [`warning: can't check the annotations of Ingresses: ${messageOf(error)}`];
  }
}

function describeClosedPaths(served: readonly Ingress[], backends: readonly Service[]): string[] {
  const byKey = new Map(backends.map((one) => [objectKey(one), one]));
  const planned = extendProtections(
    served.map((one) => [one, { ...planIngress(one, () => undefined), problems: [] }]),
    (namespace, name) => byKey.get(`${namespace}/${name}`),
  );
  return planned.flatMap(([ingress, { problems, routes }]) => {
    const reasons = problems.filter(({ reason }) => reason === "Refused").map((one) => one.message);
    if (routes.some(({ policy }) => policy.refusal === REJECTED_PATTERN)) {
      reasons.push(`${REJECTED_PATTERN}; rewrite it for RE2`);
    }
    return reasons.map((reason) =>
      `warning: releases after 1.1.0 deny paths of the Ingress ${objectKey(ingress)}: ${reason}`
    );
  });
}
