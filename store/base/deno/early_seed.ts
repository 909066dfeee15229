/**
 * The first key or TLS handshake of a process waits about 60 ms while Deno's cryptographic library
 * initialises. Keys are made on another thread, which can do that while modules load.
 */

/** Await the result before an exit, so that the library is not unloaded while it initialises. */
export async function seedEarly(): Promise<void> {
  const algorithm = { name: "ECDSA", namedCurve: "P-256" };
  // The first real use reports a failure.
  await crypto.subtle.generateKey(algorithm, false, ["sign"]).catch(() => {});
}
