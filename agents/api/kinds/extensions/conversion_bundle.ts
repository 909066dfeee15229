/**
 * The `caBundle` of a conversion webhook. Manifests often have a placeholder, which an injector
 * replaces later; it must not replace a bundle that is in use.
 * Source: apiserver's util/webhook/validation.go (v1.36).
 */
import type { CustomResourceDefinitionSpec } from "../../schema/generated/apiextensions_v1.ts";
import { decodeBase64, readCertificate, readPemBlocks } from "../access/x509.ts";

/** True if a bundle is set and has no certificate. */
export function hasInvalidBundle(spec: CustomResourceDefinitionSpec | undefined): boolean {
  const bundle = spec?.conversion?.webhook?.clientConfig?.caBundle;
  if (!bundle) return false;
  return !readPemBlocks(decodeBase64(bundle)).some(({ type, hasHeaders, der }) =>
    type === "CERTIFICATE" && !hasHeaders && readCertificate(der) !== null
  );
}
