/**
 * The reads of a command from a cluster that can be busy or far away: responses are compressed, a
 * time limit applies only to silence, and a rejection with `Retry-After` is retried.
 * Source: client-go's rest/with_retry.go (v1.36).
 */
import { ApiError } from "../../api/status.ts";
import { systemClock } from "../../machine/clock.ts";
import type { Transport, TransportOptions, TransportTime } from "./transport.ts";

const MAX_RETRIES = 10;
const LONGEST_WAIT_SECONDS = 60;

export function patient(
  transport: Transport,
  { disableCompression = false }: Pick<TransportOptions, "disableCompression">,
  time: Pick<TransportTime, "after"> = systemClock,
): Transport {
  const retried = async <T>(attempt: () => Promise<T>): Promise<T> => {
    for (let retries = 0;; retries++) {
      try {
        return await attempt();
      } catch (error) {
        const seconds = retries < MAX_RETRIES ? retryAfterSeconds(error) : undefined;
        if (seconds === undefined) throw error;
        await new Promise<void>((resolve) => time.after(1000 * seconds, resolve));
      }
    }
  };
  const settings = { isPatient: true, acceptsGzip: !disableCompression };
  return {
    send: (request) =>
      request.method === "GET"
        ? retried(() => transport.send({ ...request, ...settings }))
        : transport.send(request),
    watch: (path, reader) => retried(() => transport.watch(path, reader)),
    close: () => transport.close(),
  };
}

/** @returns undefined if the request is not to be repeated */
function retryAfterSeconds(error: unknown): number | undefined {
  if (!(error instanceof ApiError) || (error.code !== 429 && error.code < 500)) return undefined;
  const { retryAfterSeconds: seconds, causes = [] } = error.status.details ?? {};
  // The caller has asked for a revision that this cluster has never had.
  if (causes.some(({ reason }) => reason === "ResourceVersionTooLarge")) return undefined;
  return seconds === undefined ? undefined : Math.min(seconds, LONGEST_WAIT_SECONDS);
}
