/** The system that this process runs on, and the oldest Deno that can run it. */

/** By Go's name. */
export const ARCHITECTURE: "amd64" | "arm64" = Deno.build.arch === "aarch64" ? "arm64" : "amd64";
export const PLATFORM: string = `${Deno.build.os}/${ARCHITECTURE}`;

/** Earlier versions can't parse `import defer`. */
const MIN_DENO = "2.8";

/** @returns null if this version of Deno can run Balsa */
export function denoProblem(version: string): string | null {
  if (isAtLeast(version, MIN_DENO)) return null;
  return `Deno ${version} is too old: install ${MIN_DENO} or later, or run npx -y deno@2.9.6`;
}

/** Compares the numbers of versions such as `6.1.0-18-amd64`. */
export function isAtLeast(version: string, least: string): boolean {
  const numbers = version.split(".").map((part) => parseInt(part));
  const difference = least.split(".").map((part, i) => (numbers[i] || 0) - Number(part));
  return (difference.find((one) => one !== 0) ?? 0) >= 0;
}
