/**
 * Counts the requests that components of this process send to the API server.
 * Source: component-base's metrics/prometheus/restclient (v1.36).
 */
import { ApiError } from "../../api/status.ts";
import { type Client, REMOTE } from "../../client/client.ts";
import { createHttpsClient, type HttpsClientOptions } from "../../client/https.ts";
import { formatLabels } from "../metrics/metrics_text.ts";
import { Counter, Histogram } from "../metrics/series.ts";

/** Seconds. */
const BUCKETS = [0.005, 0.025, 0.1, 0.25, 0.5, 1, 2, 4, 8, 15, 30, 60];

const requests = new Counter(
  "rest_client_requests_total",
  "Requests to the API server by code, method and host.",
);
const durations = new Histogram(
  "rest_client_request_duration_seconds",
  "Time until the API server had responded, by verb and host.",
  BUCKETS,
);

/** HTTP method of each call, and the status code if it succeeds. */
const CALLS: Readonly<Record<keyof Client, readonly [method: string, code: number]>> = {
  get: ["GET", 200],
  list: ["GET", 200],
  watch: ["GET", 200],
  create: ["POST", 201],
  update: ["PUT", 200],
  patch: ["PATCH", 200],
  delete: ["DELETE", 200],
  deleteCollection: ["DELETE", 200],
  bindMany: ["POST", 201],
  reportMany: ["PATCH", 200],
};

type Method = (...args: unknown[]) => Promise<unknown>;

interface Counted {
  readonly inner: Readonly<Record<string, Method>>;
}

/** The counting methods by host. Clients share them, because each simulated node has a client. */
const prototypes = new Map<string, object>();

/**
 * @param host host of the API server, with its port
 * @returns the same client, which counts its requests
 */
export function countRequests<T extends Client>(client: T, host: string): T {
  if (!prototypes.has(host)) prototypes.set(host, countingMethods(host));
  const inner = client as unknown as Counted["inner"];
  const close = "close" in client ? { close: () => void inner.close() } : {};
  const remote = REMOTE in client ? { [REMOTE]: true } : {};
  return Object.assign(Object.create(prototypes.get(host)!), { inner }, close, remote);
}

function countingMethods(host: string): object {
  return Object.fromEntries(
    Object.entries(CALLS).map(([name, [method, code]]) => {
      const labels = formatLabels({ verb: method, host });
      const succeeded = formatLabels({ code: String(code), method, host });
      const fail = (error: unknown) => {
        const failed = error instanceof ApiError ? String(error.code) : "<error>";
        requests.add(formatLabels({ code: failed, method, host }));
      };
      async function call(this: Counted, ...args: unknown[]): Promise<unknown> {
        const startedMillis = performance.now();
        try {
          const result = await this.inner[name](...args);
          if (name === "bindMany" || name === "reportMany") {
            const errors = (result as readonly (Error | null)[]).filter((one) => one !== null);
            errors.forEach(fail);
            requests.add(succeeded, (result as readonly unknown[]).length - errors.length);
          } else requests.add(succeeded);
          return result;
        } catch (error) {
          fail(error);
          throw error;
        } finally {
          durations.observe(labels, (performance.now() - startedMillis) / 1000);
        }
      }
      return [name, call];
    }),
  );
}

/**
 * A client over the network that counts its requests.
 * Errors: as `createHttpsClient`.
 */
export function createCountedClient(options: HttpsClientOptions): Client & { close(): void } {
  const client = createHttpsClient({ protobuf: true, ...options });
  return countRequests(client, new URL(options.server).host);
}

/** Lines of /metrics; none if this process has no such client. */
export function clientLines(): string[] {
  return [...requests.lines(), ...durations.lines()];
}
