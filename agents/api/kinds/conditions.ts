/**
 * Validation of conditions.
 * Source: ValidateConditions of apimachinery's pkg/apis/meta/v1/validation (v1.37).
 */
import type { Condition } from "../meta.ts";
import { checkQualifiedName, patternMessage } from "../names.ts";
import type { Problems } from "./problems.ts";

const STATUSES = ["False", "True", "Unknown"];
const REASON = "[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?";
const REASON_PATTERN = new RegExp(`^${REASON}$`);
const REASON_LIMIT = 1024;
const MESSAGE_LIMIT = 32 * 1024;

/** @param path `status.conditions` */
export function validateConditions(
  problems: Problems,
  path: string,
  conditions: readonly Condition[] = [],
): void {
  const types = new Set<string>();
  conditions.forEach(({ type, status, lastTransitionTime, ...condition }, index) => {
    const at = `${path}[${index}]`;
    if (types.has(type)) problems.duplicate(at, type);
    types.add(type);
    if (!type) problems.required(`${at}.type`);
    else problems.checkName(`${at}.type`, type, checkQualifiedName);
    problems.oneOf(`${at}.status`, status, STATUSES);
    const { observedGeneration = 0, reason = "", message = "" } = condition;
    if (observedGeneration < 0) {
      const detail = "must be greater than or equal to zero";
      problems.invalid(`${at}.observedGeneration`, observedGeneration, detail);
    }
    if (!lastTransitionTime) problems.required(`${at}.lastTransitionTime`);
    validateReason(problems, `${at}.reason`, reason);
    if (message.length > MESSAGE_LIMIT) problems.tooLong(`${at}.message`, MESSAGE_LIMIT);
  });
}

function validateReason(problems: Problems, path: string, reason: string): void {
  if (reason === "") return problems.required(path);
  if (!REASON_PATTERN.test(reason)) {
    const rule =
      "a condition reason must start with alphabetic character, optionally followed by " +
      "a string of alphanumeric characters or '_,:', and must end with an alphanumeric character " +
      "or '_'";
    const examples = ["my_name", "MY_NAME", "MyName", "ReasonA,ReasonB", "ReasonA:ReasonB"];
    problems.invalid(path, reason, patternMessage(rule, REASON, ...examples));
  }
  if (reason.length > REASON_LIMIT) problems.tooLong(path, REASON_LIMIT);
}
