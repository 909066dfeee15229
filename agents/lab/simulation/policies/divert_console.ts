/** Redirects a policy's messages away from standard output, which is for results. */

const METHODS = ["log", "info", "debug", "dir", "dirxml", "warn", "error"] as const;

/**
 * Until the result is disposed, `console` writes to the standard error.
 * @param isQuiet discards the messages instead
 */
export function divertConsole(isQuiet = false): Disposable {
  const originals = Object.fromEntries(METHODS.map((name) => [name, console[name]]));
  const write = isQuiet ? () => {} : console.error;
  for (const name of METHODS) console[name] = write;
  return { [Symbol.dispose]: () => void Object.assign(console, originals) };
}
