/** Prints why a command failed in one line, if the user can fix the cause. */
import { StartupError } from "../machine/startup_error.ts";
import { isSystemError } from "../machine/system_error.ts";

/** @returns null for bugs of Balsa, which are printed with their stack */
export function describeFailure(error: unknown): string | null {
  if (error instanceof StartupError) {
    return [error.message, error.advice].filter(Boolean).join("; ");
  }
  if (!(error instanceof Error)) return null;
  // Checked by name, so that `balsa version` need not load the API's errors.
  if (["ApiError", "CoresError", "TextFileError"].includes(error.name)) return error.message;
  const { PermissionDenied, NotCapable } = Deno.errors;
  if (error instanceof PermissionDenied || error instanceof NotCapable) {
    // The text after the path is the runtime's advice about its own flags.
    return `permission denied: ${/"([^"]+)"/.exec(error.message)?.[1] ?? error.message}`;
  }
  const trouble = DISK_TROUBLES.find(({ code }) => isSystemError(error, code));
  if (trouble === undefined) return null;
  const path = /'([^']+)'/.exec(error.message)?.[1];
  return `${path === undefined ? "" : `${path}: `}${trouble.text}`;
}

const DISK_TROUBLES = [
  { code: "ENOSPC", text: "the disk is full; free some space there" },
  { code: "EROFS", text: "the file system is read-only; mount it for writing" },
  { code: "EDQUOT", text: "the disk quota is used up; free some space there" },
] as const;
