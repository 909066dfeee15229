/** Logs why a listener rejected a request, in the same form for all listeners. */
import { limitLog, type Log } from "./log_limit.ts";
import { isVerbose, VERBOSITY } from "./verbosity.ts";

export interface Rejection {
  /** The HTTP status, or the one that corresponds to the gRPC status. */
  readonly code: number;
  /** Must not contain credentials. */
  readonly reason: string;
  readonly user?: string;
  /** Method and path, without the query, which can contain secrets. */
  readonly request?: string;
  readonly address?: string;
  readonly userAgent?: string;
}

export type RejectionLog = (rejection: Rejection) => void;

/** Enough for a denial by RBAC, or for the violations of a Pod Security level. */
const MAX_TEXT = 1_000;

/**
 * Each code has its own rate limit, so that many different 403s can't hide a 401. There is no limit
 * while all requests are logged.
 * @param now milliseconds
 */
export function rejectionLog(log: Log, now: () => number): RejectionLog {
  const byCode = new Map<number, Log>();
  return (rejection) => {
    const { code } = rejection;
    // A new limit holds nothing back.
    if (!byCode.has(code) || isVerbose(VERBOSITY.requests)) {
      byCode.set(code, limitLog(log, now, MAX_TEXT));
    }
    byCode.get(code)!("warn", "rejected a request", { ...rejection });
  };
}
