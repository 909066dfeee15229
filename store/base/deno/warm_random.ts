/**
 * Seeds the random generator of Deno's TLS and keys on another thread. Its first use takes 35 ms,
 * which then pass while the modules of a command are loaded.
 */
export function warmRandom(): void {
  const curve = { name: "ECDSA", namedCurve: "P-256" };
  crypto.subtle.generateKey(curve, false, ["sign"]).catch(() => {});
}
