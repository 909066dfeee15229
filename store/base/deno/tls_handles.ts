/** Access to the class of the native handles of `node:tls`, which Deno does not export. */
import { TLSSocket } from "node:tls";
import { IS_DENO } from "./is_deno.ts";

interface Wrapping {
  _wrapHandle?: (this: unknown, ...args: unknown[]) => object;
}

/** Calls `patch` once, with the prototype of the next handle that this thread creates. */
export function patchTlsHandles<Handle>(patch: (prototype: Handle) => void): void {
  const sockets = TLSSocket.prototype as Wrapping;
  const wrap = sockets._wrapHandle;
  if (wrap === undefined || !IS_DENO) return;
  sockets._wrapHandle = function (...args) {
    // First, because `wrap` can be another patch, which then restores the original.
    sockets._wrapHandle = wrap;
    const handle = wrap.apply(this, args);
    patch(Object.getPrototypeOf(handle));
    return handle;
  };
}
