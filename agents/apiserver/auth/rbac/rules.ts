/**
 * Evaluates a role's rules, and formats them for messages.
 * Source: pkg/apis/rbac/v1/evaluation_helpers.go (v1.36).
 */
import type { PolicyRule } from "../../../api/schema/generated/rbac_v1.ts";
import type { AccessAttributes } from "../authorize.ts";

const ALL = "*";

/** True if a single rule allows the request. */
export function ruleAllows(rule: PolicyRule, access: AccessAttributes): boolean {
  if (!rule.verbs.includes(ALL) && !rule.verbs.includes(access.verb)) return false;
  if (access.path !== undefined) return urlAllowed(rule.nonResourceURLs, access.path);
  const { apiGroups = [], resources = [], resourceNames = [] } = rule;
  if (!apiGroups.includes(ALL) && !apiGroups.includes(access.group)) return false;
  if (!resourceAllowed(resources, access.resource, access.subresource)) return false;
  return resourceNames.length === 0 || resourceNames.includes(access.name);
}

function resourceAllowed(
  resources: readonly string[],
  resource: string,
  subresource: string,
): boolean {
  if (resources.includes(ALL)) return true;
  if (subresource === "") return resources.includes(resource);
  return resources.includes(`${resource}/${subresource}`) ||
    resources.includes(`*/${subresource}`);
}

export function urlAllowed(urls: readonly string[] | undefined, path: string): boolean {
  return urls?.some((url) =>
    url === ALL || url === path ||
    (url.endsWith(ALL) && path.startsWith(url.replace(/\*+$/, "")))
  ) ?? false;
}

/**
 * `{APIGroups:["apps"], Resources:["deployments"], Verbs:["get" "list"]}`, as in error messages.
 */
export function formatRule(rule: PolicyRule): string {
  const quoted = (list: readonly string[]) => list.map((word) => JSON.stringify(word)).join(" ");
  const parts = [
    ["APIGroups", rule.apiGroups],
    ["Resources", rule.resources],
    ["NonResourceURLs", rule.nonResourceURLs],
    ["ResourceNames", rule.resourceNames],
    ["Verbs", rule.verbs],
  ] as const;
  const shown = parts.filter(([, list]) => list !== undefined && list.length > 0);
  return `{${shown.map(([name, list]) => `${name}:[${quoted(list!)}]`).join(", ")}}`;
}

/** Combines rules that only differ in their verbs. */
export function compactRules(rules: readonly PolicyRule[]): PolicyRule[] {
  const byRest = new Map<string, PolicyRule>();
  for (const { verbs, ...rest } of rules) {
    const key = JSON.stringify(rest);
    const known = byRest.get(key);
    byRest.set(key, { ...rest, verbs: known === undefined ? verbs : [...known.verbs, ...verbs] });
  }
  return [...byRest.values()];
}
