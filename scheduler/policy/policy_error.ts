/** Mistakes of a policy, and their messages. */

/** An invalid call or result. The state is as before the call. */
export class PolicyError extends Error {
  override readonly name = "PolicyError";
}

const MAX_CHARACTERS = 60;

/** Shows any value in a message. */
export function show(value: unknown): string {
  if (typeof value === "function") return "a function";
  let text: string;
  try {
    text = typeof value === "string" || typeof value === "object"
      ? JSON.stringify(value)
      : String(value);
  } catch {
    text = "an object";
  }
  return text.length > MAX_CHARACTERS ? `${text.slice(0, MAX_CHARACTERS)}…` : text;
}

/** A frame of a stack trace; a module that is evaluated again has a query in its URL. */
const FRAME = /^\s+at .*\/([^/?#]+)(?:[?#]\S*?)?:(\d+):\d+\)?$/;
/** Frames of the driver, of a policy's process, of the bundled command, and of Deno. */
const OWN_CODE = [
  /\/scheduler\/(?!policy\/baselines\/)[\w/]+\.ts:/,
  /\/kube_scheduler\/policy\/process\/\w+\.ts:/,
  /\/dist\/command\/[\w.-]+\.js:/,
  /\b(ext|node):/,
];
/** Frames of the hosts. An error from there has no place in the policy's code. */
const HOST_CODE = /\/agents\/(lab|kube_scheduler)\//;

/** @returns the message of anything that was thrown, with its place in the policy's code */
export function describeError(error: unknown): string {
  if (!(error instanceof Error)) return `the policy threw ${show(error)}`;
  const line = error.stack?.split("\n")
    .find((it) => FRAME.test(it) && !OWN_CODE.some((own) => own.test(it)));
  const frame = line === undefined || HOST_CODE.test(line) ? null : FRAME.exec(line);
  return frame === null ? error.message : `${error.message} (${frame[1]}, line ${frame[2]})`;
}
