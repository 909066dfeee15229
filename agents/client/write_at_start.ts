/**
 * Writes of a start that admission can reject. A webhook's pod might run only after the start, and
 * users need the API to remove a webhook or a policy, so the start continues without these writes.
 */
import { ApiError } from "../api/status.ts";
import type { Cancel, Clock } from "../machine/clock.ts";
import { type Log, logOnce, messageOf } from "../machine/log.ts";

/** The delay doubles from the first value to the second. */
const [FIRST_RETRY_MILLIS, LONGEST_RETRY_MILLIS] = [1_000, 10_000];
/** Webhooks and policies choose the code and the reason, so only Kubernetes' message is reliable. */
const BY_ADMISSION = /failed calling webhook "|admission webhook "|[pP]olicy .* denied request: /;

/** True if a webhook could not be called, or a webhook or an admission policy denied the request. */
export function isAdmissionFailure(error: unknown): boolean {
  return error instanceof ApiError && BY_ADMISSION.test(error.message);
}

/**
 * Waits for one attempt; after an admission failure, further ones follow until one succeeds.
 * @param action for the log, such as `register the node`
 * @returns cancels these attempts
 * Errors: rejects if the first attempt fails for another reason.
 */
export async function writeAtStart(
  { clock, log }: { readonly clock: Pick<Clock, "after">; readonly log: Log },
  action: string,
  write: () => Promise<unknown>,
): Promise<Cancel> {
  const warn = logOnce((reason) => log("warn", `failed to ${action}; trying again`, { reason }));
  let isCancelled = false;
  let cancelTimer: Cancel | undefined;
  const retry = (error: unknown, millis: number): void => {
    if (isCancelled) return;
    warn(messageOf(error));
    const nextMillis = Math.min(2 * millis, LONGEST_RETRY_MILLIS);
    cancelTimer = clock.after(millis, () => write().catch((error) => retry(error, nextMillis)));
  };
  await write().catch((error) => {
    if (!isAdmissionFailure(error)) throw error;
    retry(error, FIRST_RETRY_MILLIS);
  });
  return () => {
    isCancelled = true;
    cancelTimer?.();
  };
}
