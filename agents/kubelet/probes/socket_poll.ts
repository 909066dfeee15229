/**
 * Waits until the event loop has polled its sockets. A timer does not show that: while other work
 * is ready, Deno runs timers in every turn, but polls only in every 63rd.
 */

let pending: Promise<void> | null = null;

/** Resolves immediately if the process can't open a socket. */
export function socketsPolled(): Promise<void> {
  return pending ??= connectToSelf().catch(() => {}).finally(() => pending = null);
}

/** A new connection is ready only after a poll. An abstract socket needs no file and no network. */
async function connectToSelf(): Promise<void> {
  const address = { transport: "unix", path: `\0balsa-poll-${crypto.randomUUID()}` } as const;
  using _listener = Deno.listen(address);
  (await Deno.connect(address)).close();
}
