/** Watches the measured objects, and computes the metrics when they are read. */
import type { Client } from "../../client/client.ts";
import type { Clock } from "../../machine/clock.ts";
import { InformerSet } from "../../client/informer_set.ts";
import { SelfMetrics } from "./self_metrics.ts";
import { COUNTED, planStateMetrics } from "./plan_state_metrics.ts";

export interface RunningStateMetrics {
  readonly metrics: () => readonly string[];
  stop(): Promise<void>;
}

/** Resolves once everything there is has been seen. */
export async function runStateMetrics(
  ports: { readonly client: Client; readonly clock: Clock },
): Promise<RunningStateMetrics> {
  const requests = new SelfMetrics();
  const informers = new InformerSet({ ...ports, client: requests.count(ports.client) });
  for (const resource of COUNTED) informers.of(resource);
  informers.start();
  await informers.whenSynced();
  return {
    metrics: () => [
      ...planStateMetrics((resource) => informers.of(resource).lister.list()),
      ...requests.lines(),
    ],
    stop: () => Promise.resolve(informers.stop()),
  };
}
