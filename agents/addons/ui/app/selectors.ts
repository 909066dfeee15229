/** PURE. The label selector of a workload or Service, as text for a request. */

interface Requirement {
  readonly key: string;
  readonly operator: string;
  readonly values?: readonly string[];
}

/** @param selector a LabelSelector, or a map of labels. @returns "" if there is none */
export function selectorText(selector: unknown): string {
  if (typeof selector !== "object" || selector === null) return "";
  const { matchExpressions, matchLabels = {}, ...plain } = selector as {
    readonly matchLabels?: Readonly<Record<string, string>>;
    readonly matchExpressions?: readonly Requirement[];
  };
  const labels = Object.entries({ ...plain, ...matchLabels });
  return [
    ...labels.map(([key, value]) => `${key}=${value}`),
    ...(Array.isArray(matchExpressions) ? matchExpressions : []).map(requirementText),
  ].join(",");
}

function requirementText({ key, operator, values = [] }: Requirement): string {
  if (operator === "Exists") return key;
  if (operator === "DoesNotExist") return `!${key}`;
  return `${key} ${operator === "In" ? "in" : "notin"} (${values.join(",")})`;
}
