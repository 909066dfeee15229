/** Turns Deno's errors into messages for users. */

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "no such file or directory",
  EACCES: "permission denied",
  EPERM: "permission denied",
  EROFS: "the file system is read-only",
  EEXIST: "there is a file of that name",
  ENOTDIR: "there is a file where a directory should be",
  EISDIR: "it is a directory",
  ENOSPC: "no space left on the disk",
  EADDRINUSE: "another process uses that address",
  EADDRNOTAVAIL: "that is no address of this machine",
};

/** @returns the reason, without the call that failed or the runtime's advice */
export function reasonOf(error: unknown): string {
  // Deno itself denies access to some system files, and would suggest granting more permissions.
  if (error instanceof Deno.errors.NotCapable) return REASONS.EACCES;
  if (!(error instanceof Error)) return String(error);
  const { code = "" } = error as Error & { readonly code?: string };
  return REASONS[code] ?? error.message.replace(/ \(os error \d+\).*$/s, "");
}
