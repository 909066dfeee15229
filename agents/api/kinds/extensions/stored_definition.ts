/**
 * Reads CustomResourceDefinitions in v1beta1, which is not served, but in which kube-apiserver stores
 * them. Fields that are equal in all versions of a definition are in its spec there.
 * Source: apiextensions-apiserver's conversions of v1beta1 and v1 (v1.36).
 */
import { compact, copyJson } from "../../json_values.ts";
import type { KubeObject } from "../../meta.ts";

export const STORED_DEFINITION = "apiextensions.k8s.io/v1beta1";

/**
 * Errors: throws TypeError for invalid types, and for a definition whose objects are not pruned, which
 * v1 can't create: pruning them would lose data.
 */
export function fromStoredDefinition(stored: KubeObject): KubeObject {
  const { version: _, validation: schema, preserveUnknownFields, ...rest } = stored.spec;
  const { additionalPrinterColumns, selectableFields, subresources, ...spec } = rest;
  if (preserveUnknownFields !== false) throw new TypeError("spec.preserveUnknownFields is true");
  const common = compact({ schema, subresources, additionalPrinterColumns, selectableFields });
  spec.versions = spec.versions.map((own: KubeObject) => {
    const version = { ...own, ...copyJson(common) };
    const columns = version.additionalPrinterColumns
      ?.map(({ JSONPath: jsonPath, ...column }: KubeObject) => ({ ...column, jsonPath }));
    return compact({ ...version, additionalPrinterColumns: columns });
  });
  const { conversionReviewVersions, strategy, webhookClientConfig } = spec.conversion;
  const webhook = compact({ clientConfig: webhookClientConfig, conversionReviewVersions });
  spec.conversion = strategy === "Webhook" ? { strategy, webhook } : { strategy };
  return { ...stored, apiVersion: "apiextensions.k8s.io/v1", spec };
}
