/**
 * Preloaded into `balsa up` by the bench `scale`. It measures the pauses of the main thread, and
 * answers the bench's requests on a Unix socket.
 */
import { isMainThread } from "node:worker_threads";
import { collectGarbage } from "../../agents/machine/collect_garbage.ts";

export interface ProbeReport {
  /** The longest delay of a timer since the last report. */
  readonly pauseMillis: number;
  /** The heap and the buffers; they include garbage unless the request, one byte, was 1. */
  readonly usedBytes: number;
}

const TICK_MILLIS = 20;

async function serve(path: string): Promise<void> {
  let tickMillis = performance.now();
  let pauseMillis = 0;
  const tick = (): void => {
    const nowMillis = performance.now();
    pauseMillis = Math.max(pauseMillis, nowMillis - tickMillis - TICK_MILLIS);
    tickMillis = nowMillis;
  };
  Deno.unrefTimer(setInterval(tick, TICK_MILLIS));
  const listener = Deno.listen({ transport: "unix", path });
  listener.unref();
  for await (const connection of listener) {
    const request = new Uint8Array(1);
    await connection.read(request);
    tick();
    // The second collection waits until the first one has freed its buffers.
    for (let count = 0; count < 2 * request[0]; count++) collectGarbage();
    const { external, heapUsed } = Deno.memoryUsage();
    const report: ProbeReport = { pauseMillis, usedBytes: heapUsed + external };
    tickMillis = performance.now();
    pauseMillis = 0;
    await Response.json(report).body!.pipeTo(connection.writable);
  }
}

if (isMainThread) void serve(Deno.env.get("SCALE_PROBE")!);
