/**
 * A turn stops applying entries after this long, because no socket is read and no heartbeat is sent
 * meanwhile. With a sync on this thread (2 ms, `disk/deno_disk.ts`) that makes about 10 ms: a tenth
 * of the default heartbeat interval, and a hundredth of the election timeout.
 */
export const TURN_MILLIS = 8;
