/** Files for code that waits until a changed file has not been written for some time. */

/** Writes a file with a time in the past, so that a reader accepts it immediately. */
export function writeComplete(path: string, text: string): void {
  const past = new Date(Date.now() - 60_000);
  Deno.writeTextFileSync(path, text);
  Deno.utimeSync(path, past, past);
}
