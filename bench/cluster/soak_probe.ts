/** Preloaded into the processes of a soak: reports their memory to each client of a Unix socket. */
import { isMainThread } from "node:worker_threads";
import { forgetParts } from "../../agents/api/parts.ts";
import { PodEncoder } from "../../agents/kube_scheduler/pod_encoder.ts";
import { Scheduler } from "../../scheduler/mod.ts";
import { retainedMemory } from "../../tests/support/retained_memory.ts";

/** @returns a function that repeats the last call of a method, if the product has made one */
function repeaterOf<Name extends string>(
  prototype: Record<NoInfer<Name>, () => void>,
  name: Name,
): () => void {
  const method = prototype[name];
  let last: WeakRef<object> | undefined;
  prototype[name] = function (this: object): void {
    last = new WeakRef(this);
    method.call(this);
  };
  return () => {
    const instance = last?.deref();
    if (instance !== undefined) method.call(instance);
  };
}

async function serve(path: string): Promise<void> {
  // The table of parts and the scheduler's pod templates each fill and empty themselves by about
  // 15 MB. These cycles would hide a leak of 100 bytes per Job, or look like one.
  const cleanups = [
    forgetParts,
    repeaterOf(PodEncoder.prototype, "dropRecent"),
    repeaterOf(Scheduler.prototype, "dropUnused"),
  ];
  const listener = Deno.listen({ transport: "unix", path });
  listener.unref();
  for await (const connection of listener) {
    for (const cleanup of cleanups) cleanup();
    const report = Response.json(await retainedMemory());
    await report.body!.pipeTo(connection.writable).catch(() => {});
  }
}

if (isMainThread) void serve(`${Deno.env.get("SOAK_PROBES")}/${Deno.pid}`);
