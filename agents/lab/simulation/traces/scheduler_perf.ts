/**
 * Workloads of kube-scheduler's own benchmarks: nodes and pods that operations make one after the
 * other. Source: performance-config.yaml and scheduler_perf.go of test/integration/scheduler_perf.
 */
import { dirname, join } from "node:path";
import { parseYaml } from "../../../api/text/yaml.ts";
import { parseDuration } from "../../../api/time.ts";
import type { Node, Pod } from "../../../api/types.ts";
import { readTextFile } from "../../../machine/text_file.ts";
import { encodeNode, encodeSpec } from "../../../kube_scheduler/encode.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import type { TableLayout } from "./table.ts";
import type { TraceFormat, TraceInput } from "./trace_format.ts";

const CONFIG: TableLayout = {
  name: "performance-config",
  columns: [],
  required: [],
  hasHeader: false,
};

/**
 * Each operation waits for the pods of the previous one; virtual time needs only a short interval
 * for that.
 */
const MILLIS_BETWEEN_OPERATIONS = 1000;
const NANOS_PER_MILLI = 1e6;
const MAX_NAMED = 8;

/** Used if no template is set. */
const DEFAULT_NODE = {
  spec: {},
  metadata: { generateName: "node-" },
  status: { allocatable: { cpu: "4", memory: "32Gi", pods: "110" } },
};
const DEFAULT_POD = {
  metadata: { generateName: "pod-" },
  spec: {
    containers: [{
      name: "pause",
      image: "registry.k8s.io/pause:3.10.1",
      resources: { requests: { cpu: "100m", memory: "500Mi" } },
    }],
  },
};

interface Operation {
  readonly opcode: string;
  readonly count?: number;
  readonly countParam?: string;
  readonly nodeTemplatePath?: string;
  readonly podTemplatePath?: string;
  readonly namespace?: string;
  readonly namespacePrefix?: string;
  readonly namespaceTemplatePath?: string;
  readonly duration?: string;
  readonly durationParam?: string;
  readonly labelNodePrepareStrategy?: {
    readonly labelKey: string;
    readonly labelValues: readonly string[];
  };
  readonly createPodsOp?: Operation;
}

interface TestCase {
  readonly name: string;
  readonly defaultPodTemplatePath?: string;
  readonly workloadTemplate?: readonly Operation[];
  readonly workloads?: readonly {
    readonly name: string;
    readonly params?: Readonly<Record<string, number | string>>;
  }[];
}

export const schedulerPerf: TraceFormat = {
  title: "kube-scheduler's benchmarks (scheduler_perf)",
  tables: [CONFIG],
  async read(input) {
    const files = input.files.get(CONFIG.name) ?? [];
    const chosen: Chosen[] = [];
    const names: string[] = [];
    for (const file of files) {
      for (const testCase of await readConfig(file)) {
        for (const { name, params = {} } of testCase.workloads ?? []) {
          const full = `${testCase.name}/${name}`;
          names.push(full);
          if (input.workload === null || input.workload === full) {
            chosen.push({ file, testCase, params });
          }
        }
      }
    }
    if (chosen.length !== 1) throw new StartupError(`${files.join(", ")}: ${choiceOf(names)}`);
    await new Performance(chosen[0], input).run();
  },
};

interface Chosen {
  readonly file: string;
  readonly testCase: TestCase;
  readonly params: Readonly<Record<string, number | string>>;
}

function choiceOf(names: readonly string[]): string {
  if (names.length === 0) return "it has no workloads";
  const more = names.length - MAX_NAMED;
  return `set --workload to one of its workloads: ${names.slice(0, MAX_NAMED).join(", ")}${
    more > 0 ? ` and ${more} more` : ""
  }`;
}

async function readConfig(file: string): Promise<readonly TestCase[]> {
  const value = await readYaml(file);
  if (Array.isArray(value)) return value as TestCase[];
  throw new SyntaxError(`${file}: not a list of test cases`);
}

async function readYaml(file: string): Promise<unknown> {
  const text = await readTextFile(file);
  try {
    return parseYaml(text).value;
  } catch (error) {
    throw new SyntaxError(`${file}: ${(error as Error).message}`);
  }
}

class Performance {
  readonly #chosen: Chosen;
  readonly #input: TraceInput;
  #nodes = 0;
  #atMillis = 0;

  constructor(chosen: Chosen, input: TraceInput) {
    this.#chosen = chosen;
    this.#input = input;
  }

  async run(): Promise<void> {
    const { file, testCase } = this.#chosen;
    for (const [at, operation] of (testCase.workloadTemplate ?? []).entries()) {
      const isKnown = await this.#perform(operation, `namespace-${at}`);
      this.#atMillis += MILLIS_BETWEEN_OPERATIONS;
      if (isKnown) continue;
      const reason =
        `operation ${operation.opcode} of ${testCase.name} is not supported in a simulation`;
      this.#input.builder.skip({ file, line: at + 1, reason });
    }
  }

  /** @returns false for unsupported operations */
  async #perform(operation: Operation, namespace: string): Promise<boolean> {
    switch (operation.opcode) {
      case "createNodes":
        await this.#createNodes(operation);
        return true;
      case "createPods":
        await this.#createPods(operation, operation.namespace ?? namespace);
        return true;
      case "createPodSets": {
        const { createPodsOp, namespacePrefix = namespace } = operation;
        for (let at = 0; at < this.#count(operation); at++) {
          await this.#createPods(createPodsOp!, `${namespacePrefix}-${at}`);
        }
        return true;
      }
      case "sleep": {
        const { duration, durationParam } = operation;
        const nanos = parseDuration(duration ?? String(this.#param(durationParam ?? "")));
        this.#atMillis += (nanos ?? 0) / NANOS_PER_MILLI;
        return true;
      }
      case "createNamespaces":
        // Workloads refer to namespaces by name; their labels are ignored.
        return operation.namespaceTemplatePath === undefined;
      case "barrier":
      case "startCollectingMetrics":
      case "stopCollectingMetrics":
        return true;
      default:
        return false;
    }
  }

  async #createNodes(operation: Operation): Promise<void> {
    const template = await this.#template<Node>(operation.nodeTemplatePath, DEFAULT_NODE as Node);
    const { metadata } = template;
    const strategy = operation.labelNodePrepareStrategy;
    for (let left = this.#count(operation); left > 0; left--) {
      const at = this.#nodes++;
      const name = metadata.name ?? `${metadata.generateName ?? "node-"}${at}`;
      const labels = {
        "kubernetes.io/hostname": name,
        ...metadata.labels,
        ...(strategy && {
          [strategy.labelKey]: strategy.labelValues[at % strategy.labelValues.length],
        }),
      };
      // Templates contain the node's resources in status.capacity.
      const { capacity, allocatable = capacity } = template.status ?? {};
      const status = { ...template.status, allocatable };
      const node = { ...template, metadata: { ...metadata, name, labels }, status };
      this.#input.builder.addNode(encodeNode(node as Node));
    }
  }

  async #createPods(operation: Operation, namespace: string): Promise<void> {
    const path = operation.podTemplatePath ?? this.#chosen.testCase.defaultPodTemplatePath;
    const pod = await this.#template<Pod>(path, DEFAULT_POD as Pod);
    this.#input.builder.addPods({
      name: `${namespace}/${(pod.metadata.generateName ?? "pod").replace(/-$/, "")}`,
      count: this.#count(operation),
      spec: encodeSpec({ ...pod, metadata: { ...pod.metadata, namespace } }),
      arrivalMillis: this.#atMillis,
      durationMillis: null,
    });
  }

  async #template<T>(path: string | undefined, otherwise: T): Promise<T> {
    if (path === undefined) return otherwise;
    return await readYaml(join(dirname(this.#chosen.file), path)) as T;
  }

  #count({ count, countParam }: Operation): number {
    return count ?? Number(this.#param(countParam ?? ""));
  }

  /** @param name `$initNodes` */
  #param(name: string): number | string {
    const value = this.#chosen.params[name.slice(1)];
    if (value !== undefined) return value;
    const { file, testCase } = this.#chosen;
    throw new SyntaxError(`${file}: ${testCase.name} has no parameter ${name || "for its count"}`);
  }
}
