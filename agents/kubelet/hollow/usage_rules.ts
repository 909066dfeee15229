/**
 * KWOK's ResourceUsage and ClusterResourceUsage: the usage of simulated containers. In expressions,
 * quantities are numbers of cores or bytes.
 * Source: kwok.x-k8s.io/v1alpha1, pkg/apis/v1alpha1/resource_usage_types.go; pkg/utils/cel.
 */
import type { KubeObject } from "../../api/meta.ts";
import { parseQuantity } from "../../api/quantity.ts";
import { parseMillis } from "../../api/time.ts";
import {
  compile,
  DOUBLE,
  DYN,
  type Environment,
  environment,
  evaluate,
  global,
  type MapValue,
  member,
  STRING,
  type Value,
} from "../../cel/mod.ts";

export interface UsageClock {
  readonly nowMillis: () => number;
  /** 0..1 */
  readonly random: () => number;
}

export interface UsageFacts {
  readonly pod: KubeObject;
  readonly node: KubeObject;
  readonly container: { readonly name: string };
}

/** Cores or bytes; null where the expression fails. */
type Amount = (facts: UsageFacts) => number | null;

export interface UsageRule {
  /** Of the pods that it is for; null = any. */
  readonly namespaces: readonly string[] | null;
  readonly names: readonly string[] | null;
  /** Empty = all. */
  readonly containers: readonly string[];
  readonly cpu: Amount | null;
  readonly memory: Amount | null;
}

const COST_LIMIT = 100_000;
const NANO = 1e9;

// deno-lint-ignore no-explicit-any -- every field is looked at before it is used
type Draft = any;

/** Errors: throws SyntaxError. */
export function parseUsageRule(draft: Draft, clock: UsageClock): UsageRule[] {
  const { kind, metadata = {}, spec = {} } = draft;
  const { matchNamespaces, matchNames } = spec.selector ?? {};
  const isForOne = kind === "ResourceUsage";
  const names = environmentOf(clock);
  return (spec.usages ?? []).map(({ containers = [], usage = {} }: Draft) => {
    const unknown = Object.keys(usage).find((name) => name !== "cpu" && name !== "memory");
    if (unknown !== undefined) throw new SyntaxError(`usage.${unknown} is not supported`);
    return {
      namespaces: isForOne ? [metadata.namespace ?? "default"] : matchNamespaces ?? null,
      names: isForOne ? [metadata.name] : matchNames ?? null,
      containers,
      cpu: amountOf(usage.cpu, names),
      memory: amountOf(usage.memory, names),
    };
  });
}

function amountOf(draft: Draft, names: Environment): Amount | null {
  if (draft === undefined) return null;
  if (draft.value !== undefined) {
    const amount = unitsOf(String(draft.value));
    return () => amount;
  }
  const compiled = compile(String(draft.expression ?? ""), names);
  if (compiled.kind === "refused") throw new SyntaxError(compiled.problems[0].text);
  return ({ pod, node, container }) => {
    const variables = { pod: withMaps(pod), node: withMaps(node), container };
    const result = evaluate(compiled.program, variables, { costLimit: COST_LIMIT });
    const amount = result.kind === "value" ? Number(result.value) : NaN;
    return amount >= 0 ? amount : null;
  };
}

/** Expressions read keys of maps that an object can lack. */
function withMaps({ metadata, ...rest }: KubeObject): KubeObject {
  return { ...rest, metadata: { ...metadata, labels: {}, annotations: {}, ...metadata } };
}

/** Errors: throws SyntaxError. */
function unitsOf(text: string): number {
  const parsed = parseQuantity(text);
  if (parsed.kind === "ok") return Number(parsed.quantity.nanos) / NANO;
  throw new SyntaxError(`${JSON.stringify(text)} is not a quantity such as 500m or 16Mi`);
}

function environmentOf({ nowMillis, random }: UsageClock): Environment {
  const ageOf = (object: MapValue) => {
    const metadata = object.get("metadata") as MapValue | undefined;
    const created = parseMillis(String(metadata?.get("creationTimestamp") ?? ""));
    return Number.isNaN(created) ? 0 : (nowMillis() - created) / 1000;
  };
  return environment({ pod: DYN, node: DYN, container: DYN }, {
    functions: [
      global("Quantity", [STRING], DOUBLE, (text: Value) => {
        const parsed = parseQuantity(String(text));
        return parsed.kind === "ok" ? Number(parsed.quantity.nanos) / NANO : NaN;
      }),
      global("Rand", [], DOUBLE, random),
      global("SinceSecond", [DYN], DOUBLE, ageOf),
      member("SinceSecond", [DYN], DOUBLE, ageOf),
    ],
  });
}

/** The first rule that sets a container's usage of a resource. */
export function ruledUsage(
  rules: readonly UsageRule[],
  resource: "cpu" | "memory",
  facts: UsageFacts,
): number | null {
  const { name = "", namespace = "" } = facts.pod.metadata;
  const rule = rules.find((it) =>
    it[resource] !== null && (it.namespaces?.includes(namespace) ?? true) &&
    (it.names?.includes(name) ?? true) &&
    (it.containers.length === 0 || it.containers.includes(facts.container.name))
  );
  return rule?.[resource]?.(facts) ?? null;
}
