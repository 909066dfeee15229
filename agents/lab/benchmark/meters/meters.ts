/**
 * All meters of a run. The measured phase consists of the measured operations, each from its first
 * pod to its last binding.
 */
import { namespaces } from "../../../api/resources.ts";
import type { Client } from "../../../client/client.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import type { Measurements, PodTimes } from "../measurements.ts";
import type { Driven, Pace } from "../pace.ts";
import type { RunPlan } from "../run_plan.ts";
import type { Phase } from "../workloads/executor.ts";
import { Stalled } from "../workloads/progress.ts";
import { lengthMillisOf } from "../workloads/replay.ts";
import type { History } from "./history.ts";
import { audit } from "./plan_audit.ts";
import type { RequestMeter } from "./request_meter.ts";
import { UsageMeter } from "./usage_meter.ts";

export interface MeterDeps {
  readonly plan: RunPlan;
  readonly history: History;
  /** null for a given cluster. */
  readonly requests: RequestMeter | null;
  readonly pace: Pace;
  readonly driven: Required<Driven>;
}

interface Span {
  readonly phase: Phase;
  readonly fromMicros: number;
  readonly toMicros: number;
  /** The start of the measured phase, if there were no other operations between its spans. */
  readonly originMicros: number;
}

export class Meters {
  readonly #deps: MeterDeps;
  readonly #spans: Span[] = [];
  readonly #notes: string[] = [];
  readonly #usage: UsageMeter;
  #wallMicros = 0;

  constructor(deps: MeterDeps) {
    this.#deps = deps;
    this.#usage = new UsageMeter(deps.plan.cluster);
  }

  /** A measured phase can end with waiting pods. Errors: those of `perform`. */
  async observe(phase: Phase, perform: () => Promise<void>): Promise<void> {
    if (!phase.isMeasured) return await perform();
    const { driven, pace, requests } = this.#deps;
    const endUsage = this.#usage.start(driven.pids());
    const startMillis = performance.now();
    if (requests !== null) requests.isRunning = true;
    let fromMicros = 0;
    const begin = () => {
      // Not earlier: `drive` moves a virtual clock to the next whole second.
      fromMicros = pace.nowMicros();
      return perform();
    };
    try {
      await pace.drive(begin, driven, (note) => this.#notes.push(note));
    } catch (error) {
      if (!(error instanceof Stalled)) throw error;
      const isVirtual = this.#deps.plan.time === "virtual";
      const wait = isVirtual ? " of virtual time" : "; CPU times and requests include that wait";
      this.#notes.push(error.message + wait);
    }
    if (requests !== null) requests.isRunning = false;
    const last = this.#spans.at(-1);
    const originMicros = fromMicros - (last === undefined ? 0 : last.toMicros - last.originMicros);
    this.#spans.push({ phase, fromMicros, toMicros: pace.nowMicros(), originMicros });
    this.#wallMicros += Math.round(1000 * (performance.now() - startMillis));
    endUsage();
  }

  /** Errors: rejects with ApiError, StartupError. */
  async read(client: Client): Promise<Omit<Measurements, "nodes" | "readyMillis">> {
    const { driven, history: { events }, plan, requests } = this.#deps;
    const wallMicros = this.#wallMicros;
    const { fromMicros } = this.#spans[0];
    const { pods, lastMicros } = this.#pods();
    const { items } = await client.list(namespaces);
    const expected = this.#spans.reduce((sum, { phase }) => sum + phase.pods, 0);
    if (pods.length > expected) {
      throw new StartupError(
        `${pods.length} pods were bound, but the workload has ${expected}; if the scheduler ` +
          "creates pods of its own, set gang.placeholderAnnotation in its profile",
      );
    }
    return {
      wallMicros,
      pods,
      unboundPods: expected - pods.length,
      requests: requests?.read(wallMicros) ?? null,
      usage: this.#usage.read(),
      ...audit({
        events,
        namespaces: new Map(items.map(({ metadata }) => [metadata.name!, metadata.labels ?? {}])),
        fromMicros,
        toMicros: plan.time === "virtual" ? this.#spans.at(-1)!.toMicros : lastMicros,
        isTimed: plan.time === "virtual" || plan.workload.testCase.operations
          .some((it) => it.opcode === "replay" && lengthMillisOf(it.trace) > 0),
        isPlaceholder: driven.isIgnored,
      }),
      notes: this.#notes,
    };
  }

  /** @returns the measured pods, and the time of the last binding on the clock of the history */
  #pods(): { pods: PodTimes[]; lastMicros: number } {
    const { driven, history } = this.#deps;
    let lastMicros = this.#spans[0].fromMicros;
    const pods = history.events.flatMap((event) => {
      if (event.kind !== "bound" || driven.isIgnored(event.pod)) return [];
      const { atMicros, createdMicros, pod: { metadata, spec } } = event;
      const { namespace = "", name = "" } = metadata;
      const span = this.#spans.find(({ phase, fromMicros, toMicros }) =>
        createdMicros >= fromMicros && atMicros <= toMicros && phase.namespaces.includes(namespace)
      );
      if (span === undefined) return [];
      lastMicros = atMicros;
      const origin = span.originMicros;
      const times = { createdMicros: createdMicros - origin, boundMicros: atMicros - origin };
      return [{ ...times, name, node: spec.nodeName! }];
    });
    return { pods, lastMicros };
  }
}
