/**
 * PURE. Bootstrap tokens, as the Secrets of kube-system store them.
 * Source: k8s.io/cluster-bootstrap (v1.36).
 */
import type { KubeObject } from "../../api/meta.ts";
import { parseMillis } from "../../api/time.ts";
import { secretText } from "./secret_text.ts";

export const TOKEN_NAMESPACE = "kube-system";
const SECRET_TYPE = "bootstrap.kubernetes.io/token";
const SECRET_NAME = /^bootstrap-token-([a-z0-9]{6})$/;

export function isBootstrapToken(secret: KubeObject): boolean {
  return secret.type === SECRET_TYPE && secret.metadata.namespace === TOKEN_NAMESPACE;
}

/** Expiry of a token, milliseconds since 1970; Infinity = never, 0 for an invalid time. */
export function tokenEndMillis(secret: KubeObject): number {
  const expiration = secretText(secret, "expiration");
  return expiration === "" ? Infinity : parseMillis(expiration) || 0;
}

/** A token that may sign. */
export interface SigningToken {
  readonly id: string;
  readonly secret: string;
}

/** @returns null for a token that is expired or not allowed to sign */
export function signingTokenOf(object: KubeObject, nowMillis: number): SigningToken | null {
  const id = secretText(object, "token-id");
  const secret = secretText(object, "token-secret");
  const isUsable = id !== "" && SECRET_NAME.exec(object.metadata.name!)?.[1] === id &&
    secret !== "" && secretText(object, "usage-bootstrap-signing") === "true" &&
    tokenEndMillis(object) > nowMillis;
  return isUsable ? { id, secret } : null;
}
