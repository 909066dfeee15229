/**
 * PURE. Converts a HelmChart object to arguments of helm. Unsupported fields are rejected by name,
 * not ignored.
 * Source: k3s's helm-controller for the fields and their meaning.
 */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { placeholderOf } from "../../api/row.ts";

export interface HelmChart extends KubeObject {
  readonly spec?: Readonly<Record<string, unknown>>;
  readonly status?: {
    /** `metadata.generation` that the condition refers to. */
    readonly observedGeneration?: number;
    readonly conditions?: readonly Condition[];
  };
}

export interface Condition {
  readonly type: "Ready";
  readonly status: "True" | "False";
  readonly reason: string;
  readonly message: string;
}

export interface HelmCall {
  readonly args: readonly string[];
  /** YAML, on standard input. */
  readonly values: string;
  /** Base64 of a packed chart, whose path replaces `PACKED` in the arguments; null = none. */
  readonly packed: string | null;
}

const GROUP = "helm.cattle.io";
const NAMES = { kind: "HelmChart", plural: "helmcharts", singular: "helmchart" } as const;
export const HELM_API = `${GROUP}/v1`;
export const DEFINITION_NAME = `${NAMES.plural}.${GROUP}`;
export const PACKED = "chart.tgz";
export const FINALIZER = "balsa.dev/helm-release";

export const helmCharts: Resource = placeholderOf({
  group: GROUP,
  version: "v1",
  scope: "Namespaced",
  ...NAMES,
});

/** Applied by the server before the first HelmChart. */
export const HELM_CHART_DEFINITION = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: DEFINITION_NAME },
  spec: {
    group: GROUP,
    scope: "Namespaced",
    names: NAMES,
    versions: [{
      name: "v1",
      served: true,
      storage: true,
      subresources: { status: {} },
      additionalPrinterColumns: [
        { name: "Chart", type: "string", jsonPath: ".spec.chart" },
        {
          name: "Ready",
          type: "string",
          jsonPath: '.status.conditions[?(@.type=="Ready")].status',
        },
        {
          name: "Message",
          type: "string",
          jsonPath: '.status.conditions[?(@.type=="Ready")].message',
        },
      ],
      schema: {
        openAPIV3Schema: {
          type: "object",
          properties: {
            spec: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
            status: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
          },
        },
      },
    }],
  },
} as unknown as KubeObject;

/** The last fields configure the pod in which k3s runs helm; there is no such pod here. */
const KNOWN: ReadonlySet<string> = new Set([
  ...["chart", "chartContent", "createNamespace", "repo", "set", "targetNamespace", "timeout"],
  ...["valuesContent", "version"],
  ...["backOffLimit", "bootstrap", "helmVersion", "jobImage"],
]);

/** @returns the problem of the chart's spec, or the helm command that installs or upgrades it */
export function planInstall({ metadata, spec = {} }: HelmChart): HelmCall | string {
  const unknown = Object.keys(spec).filter((name) => !KNOWN.has(name));
  if (unknown.length > 0) return `spec.${unknown[0]} is not supported`;
  const texts = ["chart", "chartContent", "repo", "timeout", "valuesContent", "version"] as const;
  const wrong = texts.find((name) => !["string", "undefined"].includes(typeof spec[name]));
  if (wrong !== undefined) return `spec.${wrong} must be a string`;
  const { chart, chartContent, repo, timeout, valuesContent, version } = spec as Readonly<
    Partial<Record<typeof texts[number], string>>
  >;
  if (!chart && !chartContent) return "spec.chart or spec.chartContent is required";
  const nested = Object.entries(spec.set ?? {}).find(([, value]) =>
    typeof value === "object" && value !== null
  );
  if (nested !== undefined) {
    return `spec.set.${nested[0]} must be one value; use spec.valuesContent`;
  }
  const option = (name: string, value?: string) => value ? [`--${name}=${value}`] : [];
  const args = [
    "upgrade",
    "--install",
    `--namespace=${namespaceOf({ metadata, spec })}`,
    ...(spec.createNamespace === true ? ["--create-namespace"] : []),
    ...option("repo", repo),
    ...option("version", version),
    ...option("timeout", timeout),
    ...setArguments(spec.set),
    "--values=-",
    "--",
    metadata.name!,
    chartContent ? PACKED : chart!,
  ];
  return { args, values: valuesContent ?? "", packed: chartContent || null };
}

export function planUninstall(chart: HelmChart): readonly string[] {
  const namespace = `--namespace=${namespaceOf(chart)}`;
  return ["uninstall", "--ignore-not-found", namespace, "--", chart.metadata.name!];
}

/** Namespace of the release. */
export function namespaceOf({ metadata, spec }: HelmChart): string {
  return `${spec?.targetNamespace || metadata.namespace}`;
}

/**
 * Texts stay texts, like `"1"` in YAML, except `"true"`, `"false"` and `"null"`: in k3s, `set`
 * accepts only texts and integers, so there is no other way to write them.
 */
function setArguments(set: unknown): readonly string[] {
  return Object.entries((set ?? {}) as Record<string, unknown>).map(([name, value]) => {
    const isText = typeof value === "string" && !/^(true|false|null)$/i.test(value);
    return `--${isText ? "set-string" : "set"}=${name}=${escapeValue(String(value))}`;
  });
}

/**
 * Escapes commas, which would start another value. Escaped characters stay escaped; other
 * backslashes are text.
 */
function escapeValue(text: string): string {
  return text.replace(/\\*,|\\[\\=.{}[\]]|\\/g, (found) => {
    if (found.endsWith(",")) return "\\,";
    return found === "\\" ? "\\\\" : found;
  });
}

/** True if this version of the chart has not been passed to helm yet. */
export function isPending({ metadata, status }: HelmChart): boolean {
  return metadata.deletionTimestamp !== undefined ||
    status?.observedGeneration !== metadata.generation;
}
