/**
 * The authorizers of a server in their order: the first with a decision wins, and `system:masters`
 * is always allowed. The list can change while the server runs.
 * Source: apiserver's authorization/union, pkg/kubeapiserver/authorizer (v1.36).
 */
import type { UserInfo } from "../../../api/meta.ts";
import { type Reloadable, reloadable } from "../../reloadable.ts";
import type { Clock, Log } from "../../interfaces.ts";
import type { AccessAttributes, Decision } from "../authorize.ts";
import { isMaster, type PolicyAuthorizer } from "../rbac/policy_authorizer.ts";
import { AccessWebhook, type AccessWebhookConfig } from "./access_webhook.ts";

export type AuthorizerRow =
  | { readonly type: "Node" | "RBAC" | "AlwaysAllow" | "AlwaysDeny" }
  | { readonly type: "Webhook"; readonly webhook: AccessWebhookConfig };

/** The default authorizers. */
export const DEFAULT_AUTHORIZERS: readonly AuthorizerRow[] = [{ type: "Node" }, { type: "RBAC" }];

const ALLOWED: Decision = { allowed: true };
const NO_OPINION: Decision = { allowed: false };

interface Link {
  /** Returns a Promise if it has to wait. */
  readonly decide: (access: AccessAttributes) => Decision | Promise<Decision>;
  readonly close?: () => void;
}

/** Time for pending calls to webhooks of the old list to finish. */
const GRACE_MILLIS = 60_000;

interface Deps {
  readonly clock: Clock;
  readonly log: Log;
}

/** @returns `own` itself if the list is the default and can't be reloaded */
export function chainAuthorizers(
  rows: readonly AuthorizerRow[] | Reloadable<readonly AuthorizerRow[]>,
  own: PolicyAuthorizer,
  deps: Deps,
): PolicyAuthorizer {
  if (!("onReload" in rows)) return chainOf(rows, own, deps);
  const { initial, onReload } = reloadable(rows);
  let current = chainOf(initial, own, deps);
  const stopReloading = onReload((next) => {
    refuseFewer(initial, next);
    const old = current;
    current = chainOf(next, own, deps);
    deps.clock.after(GRACE_MILLIS, () => old.close?.());
  });
  return {
    roles: own.roles,
    nodes: own.nodes,
    decide: (access) => current.decide(access),
    rulesFor: (user, namespace) => current.rulesFor(user, namespace),
    close() {
      stopReloading();
      current.close?.();
    },
  };
}

/**
 * Prevents an incomplete file from disabling the built-in authorizers.
 * Errors: throws.
 */
function refuseFewer(initial: readonly AuthorizerRow[], next: readonly AuthorizerRow[]): void {
  const kept = new Set(next.map(({ type }) => type));
  const missing = initial.map(({ type }) => type)
    .filter((type) => type !== "Webhook" && !kept.has(type));
  if (missing.length > 0) {
    throw new Error(`authorizer ${missing.join(", ")} can't be removed without a restart`);
  }
}

function chainOf(
  rows: readonly AuthorizerRow[],
  own: PolicyAuthorizer,
  deps: Deps,
): PolicyAuthorizer {
  if (rows.length === 2 && rows.every(({ type }) => type === "Node" || type === "RBAC")) return own;
  const links = rows.map((row) => linkOf(row, own, deps));
  const has = (type: AuthorizerRow["type"]) => rows.some((row) => row.type === type);
  return {
    roles: own.roles,
    nodes: own.nodes,
    decide: (access) => isMaster(access.user) ? ALLOWED : decideFrom(0, links, access),
    rulesFor(user: UserInfo, namespace: string) {
      const rules = has("RBAC") || isMaster(user)
        ? own.rulesFor(user, namespace)
        : { resourceRules: [], nonResourceRules: [] };
      // The permissions of a webhook can't be listed.
      return has("Webhook") ? { ...rules, incomplete: true } : { incomplete: false, ...rules };
    },
    close() {
      for (const { close } of links) close?.();
    },
  };
}

function linkOf(row: AuthorizerRow, own: PolicyAuthorizer, deps: Deps): Link {
  switch (row.type) {
    case "Node":
      return { decide: (access) => own.nodes(access) };
    case "RBAC":
      return { decide: (access) => own.roles.authorize(access) };
    case "AlwaysAllow":
      return { decide: () => ALLOWED };
    case "AlwaysDeny":
      return { decide: () => NO_OPINION };
    case "Webhook": {
      const webhook = new AccessWebhook(row.webhook, deps);
      return {
        decide: (access) => webhook.decide(access),
        close: () => webhook.close(),
      };
    }
  }
}

/** @param before the reasons and errors of the earlier authorizers, which had no opinion */
function decideFrom(
  first: number,
  links: readonly Link[],
  access: AccessAttributes,
  before: Decision = NO_OPINION,
): Decision | Promise<Decision> {
  if (first === links.length) return before;
  const take = (decision: Decision): Decision | Promise<Decision> =>
    decision.allowed || decision.isDenied
      ? decision
      : decideFrom(first + 1, links, access, joined(before, decision));
  const pending = links[first].decide(access);
  return pending instanceof Promise ? pending.then(take) : take(pending);
}

function joined(before: Decision, next: Decision): Decision {
  if (!next.reason && !next.error) return before;
  const join = (field: "reason" | "error"): string | undefined =>
    [before[field], next[field]].filter(Boolean).join("\n") || undefined;
  return { allowed: false, reason: join("reason"), error: join("error") };
}
