/**
 * Listens at a unix socket. A full XFS can't create the socket's file; the member then starts
 * without it, so that its other clients can delete data.
 */
import type { Http2Server, Listening } from "../base/http2/server.ts";
import { isDiskFull } from "../disk/disk_full.ts";
import type { Log, Timer } from "../interfaces.ts";
import { reasonOf } from "../platform_error.ts";

const RETRY_MILLIS = 1_000;

/** Errors: rejects with Deno's error, except on a full disk. */
export async function listenUnix(
  server: Http2Server,
  path: string,
  { log, timer }: { readonly log: Log; readonly timer: Timer },
): Promise<Listening> {
  await removeStaleSocket(path);
  try {
    return server.listenUnix(path);
  } catch (error) {
    if (!isDiskFull(error)) throw error;
  }
  log("warn", "the store's socket is unavailable until its disk has space", { path });
  let listening: Listening | undefined;
  const stop = timer.every(RETRY_MILLIS, () => {
    try {
      listening = server.listenUnix(path);
      // The caller had no file to restrict.
      Deno.chmodSync(path, 0o600);
    } catch (error) {
      listening?.close();
      if (isDiskFull(error)) return;
      log("error", "can't listen at the store's socket", { path, reason: reasonOf(error) });
    }
    stop();
  });
  const close = () => {
    stop();
    listening?.close();
  };
  return { port: 0, close, setTls: () => {} };
}

/** A socket's file outlives a killed process; one on which a process responds is kept. */
async function removeStaleSocket(path: string): Promise<void> {
  try {
    (await Deno.connect({ transport: "unix", path })).close();
  } catch (error) {
    if (error instanceof Deno.errors.ConnectionRefused) await Deno.remove(path);
  }
}
