/** The code of an error of the operating system, also where only its text is passed on. */

/**
 * Sources: Deno sets `code` for most calls, and otherwise only appends Rust's "(os error N)"; its
 * Node.js API puts the code into the message; programs such as tar print the C library's text.
 */
const SIGNS = {
  ESRCH: /os error 3\)/,
  EMFILE: /os error 24\)|EMFILE|Too many open files/,
  ENOSPC: /os error 28\)|ENOSPC|no space left/i,
  EROFS: /os error 30\)|EROFS/,
  EDQUOT: /os error 122\)|EDQUOT/,
} as const;

export type SystemCode = keyof typeof SIGNS;

/** True if an error, or one of its causes, is this error of the operating system. */
export function isSystemError(error: unknown, code: SystemCode): boolean {
  if (!(error instanceof Error)) return false;
  return (error as { readonly code?: unknown }).code === code || SIGNS[code].test(error.message) ||
    isSystemError(error.cause, code);
}
