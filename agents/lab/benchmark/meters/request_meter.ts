/** Counts the requests that reach the API server's listener while a phase is measured. */
import type { Handler } from "../../../apiserver/pipeline/pipeline.ts";
import type { ApiRequest } from "../../../apiserver/requests/message.ts";
import { requestInfoOf } from "../../../apiserver/requests/request_info.ts";
import type { RequestCount, Requests } from "../measurements.ts";
import { steadyRateOf } from "./plan_steady_rate.ts";

/** One request; its path is parsed after the run. */
interface Sample extends Pick<ApiRequest, "method" | "path" | "query"> {
  readonly user: string;
  readonly startMicros: number;
  status: number;
  micros: number;
}

/** Their limits don't delay bindings: clients send them separately. */
const IN_BACKGROUND: ReadonlySet<string> = new Set(["events", "leases"]);

const nowMicros = () => performance.now() * 1000;

export class RequestMeter {
  readonly #samples: Sample[] = [];
  isRunning = false;

  intercept(handle: Handler): Handler {
    return (request) => {
      if (!this.isRunning) return handle(request);
      const { method, path, query, user: { name: user } } = request;
      const sample = { method, path, query, user, startMicros: nowMicros(), status: 0, micros: 0 };
      this.#samples.push(sample);
      return handle(request).then((response) => {
        sample.status = response.status;
        sample.micros = nowMicros() - sample.startMicros;
        return response;
      });
    };
  }

  /** @param wallMicros length of the measured phase */
  read(wallMicros: number): Requests {
    const kinds = new Map<string, Sample[]>();
    // A client's limit applies to all its requests, or to those for one resource.
    const streams = new Map<string, number[]>();
    const add = <T>(lists: Map<string, T[]>, key: string, item: T) =>
      lists.get(key)?.push(item) ?? lists.set(key, [item]);
    for (const sample of this.#samples) {
      const { isResource, verb, resource, subresource } = requestInfoOf(sample);
      const target = isResource ? [resource, subresource].filter(Boolean).join("/") : "other paths";
      add(kinds, `${verb} ${target}`, sample);
      if (IN_BACKGROUND.has(resource)) continue;
      add(streams, sample.user, sample.startMicros);
      add(streams, `${sample.user} ${resource}`, sample.startMicros);
    }
    const rates = [...streams.values()].sort((a, b) => b.length - a.length)
      .map((times) => steadyRateOf(times, wallMicros));
    return {
      kinds: [...kinds].map(([kind, samples]) => countOf(kind, samples))
        .sort((a, b) => b.count - a.count),
      steadyPerSecond: rates.find((rate) => rate !== null) ?? null,
    };
  }
}

function countOf(kind: string, samples: readonly Sample[]): RequestCount {
  const errors = samples.filter(({ status }) => status >= 400 && status !== 404);
  const conflicts = errors.filter(({ status }) => status === 409).length;
  return {
    kind,
    count: samples.length,
    conflicts,
    failures: errors.length - conflicts,
    serverMicros: Math.round(samples.reduce((sum, { micros }) => sum + micros, 0)),
  };
}
