/**
 * The tokens that Kubernetes' controller manager writes to Secrets, which a moved cluster still
 * has. Such a token has no expiry or audience, and is valid as long as its Secret contains it.
 * Source: pkg/serviceaccount/legacy.go (v1.36).
 */
import { decodeJwt, type JWTPayload } from "jose";
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { secrets, serviceAccounts } from "../../api/resources.ts";
import { invalidToken, type TokenSource, type TokenVerdict } from "./authenticate.ts";
import { type TokenAuthority, UNSIGNED, userOf } from "./tokens.ts";

const ISSUER = "kubernetes/serviceaccount";
const INVALID_SINCE = "kubernetes.io/legacy-token-invalid-since";

type Find = (resource: Resource, namespace: string, name: string) => KubeObject | undefined;

export function legacyTokenSource(keys: Pick<TokenAuthority, "isSigned">, find: Find): TokenSource {
  return {
    verify(token) {
      const claims = claimsOf(token);
      if (claims?.iss !== ISSUER) return null;
      return keys.isSigned(token).then((isSigned) =>
        isSigned ? admit(token, claims, find) : UNSIGNED
      );
    },
  };
}

function claimsOf(token: string): JWTPayload | null {
  try {
    return decodeJwt(token);
  } catch {
    return null;
  }
}

function admit(token: string, claims: JWTPayload, find: Find): TokenVerdict {
  const [namespace, secretName, name, uid] = [
    "namespace",
    "secret.name",
    "service-account.name",
    "service-account.uid",
  ].map((key) => String(claims[`kubernetes.io/serviceaccount/${key}`] ?? ""));
  const user = userOf({ namespace, serviceaccount: { name, uid } }, undefined);
  if (claims.sub !== user.name) return invalidToken(`token of ${user.name}: wrong subject`);
  const secret = find(secrets, namespace, secretName);
  // The signature is valid, so the time of this comparison reveals nothing to other clients.
  if (secret?.data?.token !== btoa(token) || secret.metadata.deletionTimestamp !== undefined) {
    const detail = `token of ${user.name}: Secret ${secretName} no longer contains it`;
    return { kind: "refused", reason: "Token has been invalidated", detail };
  }
  const account = find(serviceAccounts, namespace, name)?.metadata;
  if (account?.uid !== uid || account.deletionTimestamp !== undefined) {
    const detail = `token of ${user.name}: its ServiceAccount was deleted or recreated`;
    return { kind: "refused", reason: "service account has been deleted", detail };
  }
  if (secret.metadata.labels?.[INVALID_SINCE]) {
    const reason = `Secret ${namespace}/${secretName} has the label ${INVALID_SINCE}`;
    return { kind: "refused", reason };
  }
  return { kind: "accepted", user };
}
