/**
 * Distinguishes a full disk from other failures of a write. A failed sync is never recoverable,
 * even if it reports a full disk.
 */

/** Error codes for "no space": the file system is full, or the user's quota is exhausted. */
const FULL_CODES: readonly string[] = ["ENOSPC", "EDQUOT"];
/** EDQUOT on Linux, for which Deno 2.9 sets no code. */
const QUOTA_MESSAGE = "(os error 122)";

/**
 * @param error thrown by a write, an allocation or a creation
 * @returns whether freeing space makes the same call succeed
 */
export function isDiskFull(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if (error.message.includes(QUOTA_MESSAGE)) return true;
  return FULL_CODES.includes((error as Error & { readonly code?: string }).code ?? "");
}
