/**
 * Parses KWOK's Stage objects for pods and nodes: their selectors and effects.
 * Source: kwok.x-k8s.io/v1alpha1, pkg/apis/v1alpha1/stage_types.go.
 */
import type { PatchType } from "../../../api/call.ts";
import { type FieldQuery, parseFieldQuery } from "./field_query.ts";
import { parseTemplate, type Template } from "./go_template.ts";
import { TEMPLATE_FUNCTIONS } from "./template_functions.ts";

export interface StageRequirement {
  readonly query: FieldQuery;
  readonly operator: "In" | "NotIn" | "Exists" | "DoesNotExist";
  readonly values: readonly string[];
}

export interface StageDelay {
  readonly millis: number;
  /** A duration or a time in the object, which goes first. */
  readonly from: FieldQuery | null;
  /** The most that it takes: any time from the delay up to this. */
  readonly jitterMillis: number | null;
  readonly jitterFrom: FieldQuery | null;
}

export interface StageEvent {
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
}

/** A change of the object, or of a part of it. */
export interface StagePatch {
  /** Such as "status"; "" = none. */
  readonly subresource: string;
  /** The field that the template is about; "" = the whole object. */
  readonly root: string;
  readonly template: Template;
  readonly type: PatchType;
}

export interface Stage {
  readonly name: string;
  readonly target: "Pod" | "Node";
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly requirements: readonly StageRequirement[];
  readonly weight: number;
  /** A number in the object, which goes first. */
  readonly weightFrom: FieldQuery | null;
  readonly delay: StageDelay;
  readonly patches: readonly StagePatch[];
  readonly event: StageEvent | null;
  /** "empty" = all are removed. */
  readonly finalizers: "empty" | {
    readonly add: readonly string[];
    readonly remove: readonly string[];
  } | null;
  readonly deletes: boolean;
}

// deno-lint-ignore no-explicit-any -- every field is looked at before it is used
type Draft = any;

const TARGETS = ["Pod", "Node"] as const;
const PATCH_TYPES: Readonly<Record<string, PatchType>> = {
  json: "application/json-patch+json",
  merge: "application/merge-patch+json",
  strategic: "application/strategic-merge-patch+json",
};
const PATCH_FIELDS = ["subresource", "root", "template", "type"];
const OPERATORS = ["In", "NotIn", "Exists", "DoesNotExist"] as const;
/** Fields that are known, by the path to the object that has them. */
const FIELDS: Readonly<Record<string, readonly string[]>> = {
  "spec": [
    "resourceRef",
    "selector",
    "weight",
    "weightFrom",
    "delay",
    "next",
    "immediateNextStage",
  ],
  "spec.selector": ["matchLabels", "matchAnnotations", "matchExpressions"],
  "spec.delay": [
    "durationMilliseconds",
    "durationFrom",
    "jitterDurationMilliseconds",
    "jitterDurationFrom",
  ],
  "spec.next": ["statusTemplate", "patches", "event", "finalizers", "delete"],
  "spec.next.finalizers": ["add", "remove", "empty"],
};

/** Errors: throws SyntaxError naming what can't be played. */
export function parseStage(draft: Draft): Stage {
  const { metadata = {}, spec = {} } = draft;
  refuseUnknown({ spec });
  const { kind: wanted = "Pod" } = spec.resourceRef ?? {};
  const target = TARGETS.find((it) => it === wanted);
  if (target === undefined) {
    throw new SyntaxError(`resourceRef.kind ${wanted} is not supported, only Pod and Node are`);
  }
  const { selector = {}, weight = 0, delay = {}, next = {} } = spec;
  const { event, finalizers } = next;
  return {
    name: String(metadata.name ?? ""),
    target,
    labels: selector.matchLabels ?? {},
    annotations: selector.matchAnnotations ?? {},
    requirements: (selector.matchExpressions ?? []).map(parseRequirement),
    weight: numberOf(weight, "weight"),
    weightFrom: queryOf(spec.weightFrom),
    delay: {
      millis: numberOf(delay.durationMilliseconds ?? 0, "durationMilliseconds"),
      from: queryOf(delay.durationFrom),
      jitterMillis: delay.jitterDurationMilliseconds === undefined
        ? null
        : numberOf(delay.jitterDurationMilliseconds, "jitterDurationMilliseconds"),
      jitterFrom: queryOf(delay.jitterDurationFrom),
    },
    patches: [
      ...next.statusTemplate
        ? [{ subresource: "status", root: "status", template: next.statusTemplate }]
        : [],
      ...next.patches ?? [],
    ].map(parsePatch),
    event: event === undefined ? null : {
      type: event.type === "Warning" ? "Warning" : "Normal",
      reason: String(event.reason ?? ""),
      message: String(event.message ?? ""),
    },
    finalizers: finalizers === undefined ? null : finalizers.empty ? "empty" : {
      add: (finalizers.add ?? []).map(({ value }: Draft) => String(value)),
      remove: (finalizers.remove ?? []).map(({ value }: Draft) => String(value)),
    },
    deletes: next.delete === true,
  };
}

function parsePatch(draft: Draft): StagePatch {
  const unknown = Object.keys(draft).find((name) => !PATCH_FIELDS.includes(name));
  if (unknown !== undefined) throw new SyntaxError(`patches.${unknown} is not supported`);
  const { subresource = "", root = "", template = "", type = "strategic" } = draft;
  if (!Object.hasOwn(PATCH_TYPES, type)) {
    throw new SyntaxError(`patches.type must be one of json, merge, strategic, not ${type}`);
  }
  return {
    subresource: String(subresource),
    root: String(root),
    template: parseTemplate(String(template), TEMPLATE_FUNCTIONS),
    type: PATCH_TYPES[type],
  };
}

function refuseUnknown(draft: Draft): void {
  for (const [path, known] of Object.entries(FIELDS)) {
    const object = path.split(".").reduce((value, name) => value?.[name], draft);
    const unknown = Object.keys(object ?? {}).find((name) => !known.includes(name));
    if (unknown !== undefined) throw new SyntaxError(`${path}.${unknown} is not supported`);
  }
}

function parseRequirement({ key, operator, values = [] }: Draft): StageRequirement {
  if (!OPERATORS.includes(operator)) {
    throw new SyntaxError(`operator must be one of ${OPERATORS.join(", ")}, not ${operator}`);
  }
  return { query: parseFieldQuery(String(key)), operator, values: values.map(String) };
}

function queryOf(from: { readonly expressionFrom?: string } | undefined): FieldQuery | null {
  return from?.expressionFrom === undefined ? null : parseFieldQuery(from.expressionFrom);
}

function numberOf(value: unknown, field: string): number {
  if (typeof value === "number" && value >= 0) return value;
  throw new SyntaxError(`${field} must be a number from 0 up, not ${value}`);
}
