/** Logs whose machine is one pool of processors: on one node, or on the user's nodes. */
import { StartupError } from "../../../machine/startup_error.ts";
import { checkedSize } from "./batch_jobs.ts";
import type { TraceInput } from "./trace_format.ts";
import { nodeOf, type TracedPod, UNPUBLISHED_MEMORY_BYTES } from "./workload_builder.ts";

export type PoolJob = Omit<TracedPod, "cpuMilli" | "memoryBytes"> & { readonly processors: number };

export class ProcessorPool {
  /** Processors of the largest job; 0 = there is none. */
  largest = 0;
  readonly #input: TraceInput;
  /** Each number of CPUs that a node has, the highest first, with the pods of that size that fit. */
  readonly #sizes: readonly { readonly cpus: number; readonly slots: number }[];

  /** Errors: throws StartupError. */
  constructor(input: TraceInput) {
    const { builder, ownNodes } = input;
    if (builder.isPartial) {
      throw new StartupError(
        "--sample can't divide the one node of a log; use --period or --scale",
      );
    }
    builder.notes.add(
      ownNodes
        ? "a processor is a CPU; a job that fits on no node is a gang of pods that fill whole nodes"
        : "the machine is one node with a CPU for each processor",
    );
    const all = (ownNodes ?? []).map(({ allocatable }) => Math.floor(allocatable.cpuMilli / 1000));
    this.#input = input;
    this.#sizes = [...new Set(all)].filter(Boolean).sort((a, b) => b - a).map((cpus) => ({
      cpus,
      slots: all.reduce((sum, own) => sum + Math.floor(own / cpus), 0),
    }));
  }

  /** Errors: throws Unreadable. */
  addJob({ processors, name, ...job }: PoolJob): void {
    const { builder } = this.#input;
    this.largest = Math.max(this.largest, processors);
    const { cpus = processors } = this.#sizes.find((it) => it.cpus * it.slots >= processors) ?? {};
    const count = checkedSize("the number of nodes", Math.ceil(processors / cpus));
    const gang = count > 1 ? builder.newGang(name) : undefined;
    for (let at = 0; at < count; at++) {
      builder.addPod({
        ...job,
        name: gang === undefined ? name : `${name}-${at}`,
        gang,
        cpuMilli: 1000 * Math.min(cpus, processors - at * cpus),
        memoryBytes: 0,
      });
    }
  }

  /**
   * Adds the one node, unless the user has set nodes.
   * @param recorded the size that the log states
   * @param missing the message if it states none
   * Errors: throws StartupError.
   */
  addMachine(recorded: number | undefined, missing: string): void {
    const { builder, machines, ownNodes } = this.#input;
    const processors = machines ?? recorded;
    // Without a job, the skipped rows show what is wrong.
    if (ownNodes || processors === undefined && this.largest === 0) return;
    if (processors === undefined) {
      throw new StartupError(
        `${missing}; set --machines to the number of processors (the largest job has ${this.largest})`,
      );
    }
    const amounts = { cpuMilli: 1000 * processors, memoryBytes: UNPUBLISHED_MEMORY_BYTES };
    builder.addNode(nodeOf("machine", amounts, { allowedPods: processors }));
  }
}
