/**
 * False if the client library runs in Node. Node's sockets have private members with the same names
 * as Deno's, but with another behaviour, so the workarounds must not replace them there.
 */
export const IS_DENO: boolean = "Deno" in globalThis;
