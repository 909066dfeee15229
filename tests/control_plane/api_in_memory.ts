/** The API server over a store in memory, which records its writes. */
import type { ManualClock } from "../../agents/machine/manual_clock.ts";
import {
  type ApiInMemory as ShippedApi,
  type ApiInMemoryOptions,
  openApi as openShipped,
} from "../../agents/lab/simulation/controllers/api_in_memory.ts";
import { KubeletDirectory } from "../../agents/up/nodes.ts";
import type { MemoryStore } from "../../store/memory_store.ts";

export interface ApiInMemory extends ShippedApi {
  /** The source of nodes' usage metrics. */
  readonly kubelets: KubeletDirectory;
  /** Keys as they were written, below /registry/, deletions as `-key`. */
  readonly writes: string[];
}

/** @param options overrides of the server's defaults */
export async function openApi(
  clock: ManualClock,
  options: Omit<ApiInMemoryOptions, "kubelets"> = {},
): Promise<ApiInMemory> {
  const kubelets = new KubeletDirectory();
  const api = await openShipped(clock, { ...options, kubelets });
  return { ...api, kubelets, writes: recordWrites(api.store) };
}

function recordWrites(store: MemoryStore): string[] {
  const writes: string[] = [];
  const [key, rangeEnd] = ["/registry/", "/registry0"].map((text) =>
    new TextEncoder().encode(text)
  );
  store.watch({ key, rangeEnd, startRevision: 1 }, (notice) => {
    if (notice.kind !== "events") return;
    for (const { type, kv } of notice.events) {
      const written = new TextDecoder().decode(kv.key).slice("/registry/".length);
      writes.push(type === "delete" ? `-${written}` : written);
    }
  });
  return writes;
}
