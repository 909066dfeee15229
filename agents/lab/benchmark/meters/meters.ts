/** All meters of a run. The measured phase lasts from the first measured pod to the last binding. */
import { namespaces } from "../../../api/resources.ts";
import type { Client } from "../../../client/client.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import type { Measurements, PodTimes, Usage } from "../measurements.ts";
import type { Driven, Pace } from "../pace.ts";
import type { RunPlan } from "../run_plan.ts";
import type { Phase } from "../workloads/executor.ts";
import { Stalled } from "../workloads/progress.ts";
import { lengthMillisOf } from "../workloads/replay.ts";
import type { History } from "./history.ts";
import { audit } from "./plan_audit.ts";
import type { RequestMeter } from "./request_meter.ts";
import { startUsageMeter } from "./usage_meter.ts";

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
}

export class Meters {
  readonly #deps: MeterDeps;
  readonly #spans: Span[] = [];
  readonly #notes: string[] = [];
  #started: { readonly wallMillis: number; readonly readUsage: () => Usage } | undefined;
  #ended: { readonly wallMicros: number; readonly usage: Usage } | undefined;

  constructor(deps: MeterDeps) {
    this.#deps = deps;
  }

  /** A measured phase can end with waiting pods. Errors: those of `perform`. */
  async observe(phase: Phase, perform: () => Promise<void>): Promise<void> {
    if (!phase.isMeasured) return await perform();
    const { driven, pace, plan, requests } = this.#deps;
    this.#started ??= {
      readUsage: startUsageMeter(driven.pids(), plan.cluster),
      wallMillis: performance.now(),
    };
    if (requests !== null) requests.isRunning = true;
    const fromMicros = pace.nowMicros();
    try {
      await pace.drive(perform, driven, (note) => this.#notes.push(note));
    } catch (error) {
      if (!(error instanceof Stalled)) throw error;
      this.#notes.push(`${error.message}; CPU times and requests include that wait`);
    }
    if (requests !== null) requests.isRunning = false;
    this.#spans.push({ phase, fromMicros, toMicros: pace.nowMicros() });
    const wallMicros = Math.round(1000 * (performance.now() - this.#started.wallMillis));
    this.#ended = { wallMicros, usage: this.#started.readUsage() };
  }

  /** Errors: rejects with ApiError, StartupError. */
  async read(client: Client): Promise<Omit<Measurements, "nodes" | "readyMillis">> {
    const { driven, history: { events }, plan, requests } = this.#deps;
    const { wallMicros, usage } = this.#ended!;
    const { fromMicros } = this.#spans[0];
    const pods = this.#pods();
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
      usage,
      ...audit({
        events,
        namespaces: new Map(items.map(({ metadata }) => [metadata.name!, metadata.labels ?? {}])),
        fromMicros,
        toMicros: plan.time === "virtual"
          ? this.#spans.at(-1)!.toMicros
          : fromMicros + (pods.at(-1)?.boundMicros ?? 0),
        isTimed: plan.workload.testCase.operations
          .some((it) => it.opcode === "replay" && lengthMillisOf(it.trace) > 0),
        isPlaceholder: driven.isIgnored,
      }),
      notes: this.#notes,
    };
  }

  #pods(): PodTimes[] {
    const { driven, history } = this.#deps;
    const { fromMicros: origin } = this.#spans[0];
    return history.events.flatMap((event) => {
      if (event.kind !== "bound" || driven.isIgnored(event.pod)) return [];
      const { atMicros, createdMicros, pod: { metadata, spec } } = event;
      const { namespace = "", name = "" } = metadata;
      const isMeasured = this.#spans.some(({ phase, fromMicros, toMicros }) =>
        createdMicros >= fromMicros && atMicros <= toMicros && phase.namespaces.includes(namespace)
      );
      const times = { createdMicros: createdMicros - origin, boundMicros: atMicros - origin };
      return isMeasured ? [{ ...times, name, node: spec.nodeName! }] : [];
    });
  }
}
