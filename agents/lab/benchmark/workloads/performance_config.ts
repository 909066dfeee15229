/**
 * Reads kube-scheduler's own benchmarks, a performance-config.yaml with the templates beside it.
 * Feature gates, labels and thresholds are left out: gates are always on here.
 * Source: test/integration/scheduler_perf/operations.go of Kubernetes v1.36.
 */
import { dirname, join } from "node:path";
import { parseYaml } from "../../../api/text/yaml.ts";
import { parseDuration } from "../../../api/time.ts";
import { readTextFile } from "../../../machine/text_file.ts";
import type { Count, CreatePods, Operation, Template, TestCase } from "./workload.ts";

const NANOS_PER_MILLI = 1e6;

export interface PerformanceConfig {
  readonly testCases: readonly TestCase[];
  /** Why a case was left out; each begins with its name. */
  readonly problems: readonly string[];
}

// deno-lint-ignore no-explicit-any -- every field is checked before it is used
type Draft = any;

/** Errors: rejects with TextFileError, and with SyntaxError for a malformed file. */
export async function readPerformanceConfig(path: string): Promise<PerformanceConfig> {
  const drafts = await readYaml(path);
  if (!Array.isArray(drafts)) throw new SyntaxError(`${path}: it is no list of test cases`);
  const reader = new CaseReader(dirname(path));
  const testCases: TestCase[] = [];
  const problems: string[] = [];
  for (const draft of drafts) {
    try {
      testCases.push(await reader.read(draft));
    } catch (error) {
      problems.push(`${draft.name}: ${(error as Error).message}`);
    }
  }
  return { testCases, problems };
}

async function readYaml(path: string): Promise<Draft> {
  const text = await readTextFile(path);
  try {
    return parseYaml(text).value;
  } catch (error) {
    throw new SyntaxError(`${path}: ${(error as Error).message}`);
  }
}

class CaseReader {
  readonly #directory: string;
  readonly #templates = new Map<string, Template>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  async read({ name, defaultPodTemplatePath, workloadTemplate, workloads }: Draft) {
    const podTemplate = await this.#template(defaultPodTemplatePath);
    const operations: Operation[] = [];
    for (const draft of workloadTemplate ?? []) operations.push(await this.#operation(draft));
    return {
      name: String(name),
      ...(podTemplate && { podTemplate }),
      operations,
      workloads: (workloads ?? []).map(({ name, params = {} }: Draft) => ({ name, params })),
    };
  }

  async #operation(draft: Draft): Promise<Operation> {
    const { opcode } = draft;
    switch (opcode) {
      case "createNodes":
        return await this.#createNodes(draft);
      case "createNamespaces": {
        const template = await this.#template(draft.namespaceTemplatePath);
        return {
          opcode,
          prefix: draft.prefix,
          count: countOf(draft),
          ...(template && { template }),
        };
      }
      case "createPods":
        return await this.#createPods(draft);
      case "createPodSets": {
        const { namespacePrefix, createPodsOp } = draft;
        const createPods = await this.#createPods(createPodsOp);
        return { opcode, count: countOf(draft), namespacePrefix, createPods };
      }
      case "createAny": {
        if (draft.count !== undefined || draft.countParam !== undefined) {
          unsupported(opcode, "count");
        }
        const template = (await this.#template(draft.templatePath))!;
        return { opcode, template, ...pick(draft, "namespace") };
      }
      case "churn": {
        const templates = await Promise.all(
          draft.templatePaths.map((path: string) => this.#template(path)),
        );
        const { mode, intervalMilliseconds: intervalMillis = 500 } = draft;
        return { opcode, mode, templates, intervalMillis, ...pick(draft, "number") };
      }
      case "barrier":
        if (draft.labelSelector !== undefined) unsupported(opcode, "labelSelector");
        return { opcode, ...pick(draft, "stageRequirement", "namespaces") };
      case "sleep":
        if (draft.duration === undefined) unsupported(opcode, "durationParam");
        return { opcode, durationMillis: (parseDuration(draft.duration) ?? 0) / NANOS_PER_MILLI };
      case "deletePods": {
        if (draft.labelSelector !== undefined) unsupported(opcode, "labelSelector");
        const more = pick(draft, "deletePodsPerSecond", "skipWaitToCompletion");
        return { opcode, namespace: draft.namespace, ...more };
      }
      default:
        throw new SyntaxError(`operation ${opcode} is not supported`);
    }
  }

  async #createNodes(draft: Draft): Promise<Operation> {
    const template = await this.#template(draft.nodeTemplatePath);
    const { labelNodePrepareStrategy: label, nodeAllocatableStrategy: offers } = draft;
    if (draft.uniqueNodeLabelStrategy) unsupported("createNodes", "uniqueNodeLabelStrategy");
    const [driver, limit] = Object.entries<Draft>(offers?.csiNodeAllocatable ?? {})[0] ?? [];
    return {
      opcode: "createNodes",
      count: countOf(draft),
      ...(template && { template }),
      ...(label && { label: { key: label.labelKey, values: label.labelValues } }),
      ...(driver !== undefined && { attachable: { driver, count: limit.count } }),
    };
  }

  async #createPods(draft: Draft): Promise<CreatePods> {
    const template = await this.#template(draft.podTemplatePath);
    const volume = await this.#template(draft.persistentVolumeTemplatePath);
    const claim = await this.#template(draft.persistentVolumeClaimTemplatePath);
    if (draft.steadyState) unsupported("createPods", "steadyState");
    return {
      opcode: "createPods",
      count: countOf(draft),
      ...(template && { template }),
      ...(volume && claim && { volume: { volume, claim } }),
      ...pick(draft, "namespace", "collectMetrics", "skipWaitToCompletion"),
    };
  }

  async #template(path: string | undefined): Promise<Template | undefined> {
    if (path === undefined) return undefined;
    let template = this.#templates.get(path);
    if (template === undefined) {
      template = await readYaml(join(this.#directory, path)) as Template;
      this.#templates.set(path, template);
    }
    return template;
  }
}

function countOf({ count, countParam }: Draft): Count {
  return count ?? countParam;
}

/** The fields that are set. */
function pick(draft: Draft, ...names: readonly string[]): Draft {
  return Object.fromEntries(
    names.flatMap((name) => draft[name] === undefined ? [] : [[name, draft[name]]]),
  );
}

function unsupported(opcode: string, field: string): never {
  throw new SyntaxError(`${field} of operation ${opcode} is not supported`);
}
