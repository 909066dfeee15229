/**
 * Defaults and validation of Workload, which holds templates of PodGroups.
 * Source: pkg/apis/scheduling (v1beta1 of v1.37).
 */
import type { KubeObject } from "../../meta.ts";
import { checkDns1123Label, checkDns1123Subdomain, checkPathSegment } from "../../names.ts";
import type { FieldError, Rules } from "../../resource.ts";
import type { PodGroupTemplate, Workload } from "../../schema/generated/scheduling_v1beta1.ts";
import { ageColumn, nameColumn } from "../columns.ts";
import { tooMany } from "../devices/requests.ts";
import { Problems } from "../problems.ts";
import { requireName, validateGroupChange, validateGroupFields } from "./pod_group.ts";

const MAX_TEMPLATES = 8;

function validate(draft: KubeObject): FieldError[] {
  const problems = new Problems();
  const { spec } = draft as Workload;
  const controllerRef = spec?.controllerRef;
  const podGroupTemplates = spec?.podGroupTemplates ?? [];
  if (controllerRef !== undefined) {
    const at = "spec.controllerRef";
    const { apiGroup, kind, name } = controllerRef;
    if (apiGroup) problems.checkName(`${at}.apiGroup`, apiGroup, checkDns1123Subdomain);
    requireName(problems, `${at}.kind`, kind, checkPathSegment);
    requireName(problems, `${at}.name`, name, checkPathSegment);
  }
  const path = "spec.podGroupTemplates";
  if (podGroupTemplates.length === 0) problems.required(path);
  if (tooMany(problems, path, podGroupTemplates.length, MAX_TEMPLATES)) return problems.errors;
  const names = new Set<string>();
  podGroupTemplates.forEach((template, index) => {
    const at = `${path}[${index}]`;
    const { name } = template;
    if (names.has(name)) problems.duplicate(at, name);
    names.add(name);
    requireName(problems, `${at}.name`, name, checkDns1123Label);
    validateGroupFields(problems, at, template);
  });
  return problems.errors;
}

/** Unlike a group, a template has no default mode, so the mode can't be added later. */
function validateTemplateChange(
  problems: Problems,
  at: string,
  now: PodGroupTemplate,
  before: PodGroupTemplate,
): void {
  validateGroupChange(problems, at, now, before);
  problems.immutable(`${at}.disruptionMode`, now.disruptionMode, before.disruptionMode);
}

function validateUpdate(draft: KubeObject, old: KubeObject): FieldError[] {
  const problems = new Problems();
  problems.immutable("spec.controllerRef", draft.spec?.controllerRef, old.spec?.controllerRef);
  const path = "spec.podGroupTemplates";
  const templates = (draft as Workload).spec?.podGroupTemplates ?? [];
  const before = (old as Workload).spec?.podGroupTemplates ?? [];
  templates.forEach((template, index) => {
    const same = before.find(({ name }) => name === template.name);
    if (same === undefined) problems.forbidden(`${path}[${index}]`, "item may not be added");
    else validateTemplateChange(problems, `${path}[${index}]`, template, same);
  });
  if (before.some((one) => !templates.some(({ name }) => name === one.name))) {
    problems.forbidden(path, "item may not be removed");
  }
  return problems.errors;
}

export const workloadRules: Rules = {
  allowUnconditionalUpdate: false,
  generationFields: [],
  validate,
  validateUpdate,
  columns: [nameColumn, ageColumn],
};
