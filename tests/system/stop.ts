/** Stops a process of a test, so that one that ignores SIGTERM fails the test and does not hang it. */
import { DEADLINE_MILLIS } from "../until.ts";
import { TimeLimitError } from "../time_limit.ts";

export interface Stoppable<Status> {
  /** Does nothing if the process has exited. */
  readonly signal: (name: Deno.Signal) => void;
  readonly exited: Promise<Status>;
  readonly output: () => string;
}

/** Sends SIGTERM. Errors: after the deadline, kills the process and rejects with its output. */
export async function stopInTime<Status>(
  { signal, exited, output }: Stoppable<Status>,
  millis: number = DEADLINE_MILLIS,
): Promise<Status> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    const last = output().slice(-4_000);
    late.reject(
      new TimeLimitError(`killed a process that still ran ${millis} ms after SIGTERM:\n${last}`),
    );
    signal("SIGKILL");
  }, millis);
  signal("SIGTERM");
  try {
    return await Promise.race([exited, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}
