/** The system that this process runs on, and the oldest Deno that can run it. */
import { StartupError } from "./startup_error.ts";

/** By Go's name. */
export const ARCHITECTURE: "amd64" | "arm64" = Deno.build.arch === "aarch64" ? "arm64" : "amd64";
export const PLATFORM: string = `${Deno.build.os}/${ARCHITECTURE}`;

/**
 * The one check before a feature that uses /proc, glibc, systemd or other parts of Linux.
 * Errors: throws StartupError on another system.
 */
export function requireLinux(feature: string): void {
  const { os } = Deno.build;
  if (os === "linux") return;
  throw new StartupError(
    `${feature} needs Linux, and this machine runs ${os === "darwin" ? "macOS" : os}`,
    "use a Linux machine, virtual machine or container",
  );
}

/** The version with which Balsa is tested and released. */
export const PINNED_DENO = "2.9.10";
/** The last version that `npx` can start. On Linux, its tasks download the pinned one. */
export const NPX_DENO = "2.9.6";
/** Earlier versions can't parse `import defer`. */
const MIN_DENO = "2.8";

/** @returns null if this version of Deno can run Balsa */
export function denoProblem(version: string): string | null {
  if (isAtLeast(version, MIN_DENO)) return null;
  return `Deno ${version} is too old: install ${MIN_DENO} or later, or run npx -y deno@${NPX_DENO}`;
}

/** Compares the numbers of versions such as `6.1.0-18-amd64`. */
export function isAtLeast(version: string, least: string): boolean {
  const numbers = version.split(".").map((part) => parseInt(part));
  const difference = least.split(".").map((part, i) => (numbers[i] || 0) - Number(part));
  return (difference.find((one) => one !== 0) ?? 0) >= 0;
}
