/**
 * The API clients of a run: the load, the scheduler, and its observers. They run in their own
 * thread if they use HTTPS.
 */
import type { UserInfo } from "../../agents/api/meta.ts";
import { events, pods } from "../../agents/api/resources.ts";
import type { Client } from "../../agents/client/client.ts";
import { sleep, systemClock } from "../../agents/machine/clock.ts";
import { InformerSet } from "../../agents/client/informer_set.ts";
import { runKubeScheduler } from "../../agents/kube_scheduler/run.ts";
import { stderrLog } from "../../agents/machine/log.ts";
import type { DataItem } from "../harness/result.ts";
import { Addressing } from "../../agents/lab/benchmark/profiles/addressing.ts";
import { BALSA } from "../../agents/lab/benchmark/profiles/built_in.ts";
import { parseProfile } from "../../agents/lab/benchmark/profiles/profile.ts";
import { Progress } from "../../agents/lab/benchmark/workloads/progress.ts";
import { Executor } from "../../agents/lab/benchmark/workloads/executor.ts";
import { type Meters, readingItems } from "./meters.ts";
import { ThroughputCollector } from "./throughput.ts";
import type { Selected } from "../../agents/lab/benchmark/workloads/workload.ts";

const TIMEOUT_MILLIS = 300_000;
/** Longer than the pause before the recorder's next try. */
const EVENTS_TIMEOUT_MILLIS = 15_000;
const EVENTS_POLL_MILLIS = 100;
const ADMIN: UserInfo = { name: "bench", groups: ["system:masters", "system:authenticated"] };
const SCHEDULER: UserInfo = {
  name: "system:kube-scheduler",
  groups: ["system:masters", "system:authenticated"],
};

/**
 * Runs the workload and, beside it, a scheduler until its end.
 * @param eventsTimeoutMillis time without a new Event after which the rest counts as missing
 * Errors: rejects if a bound pod has no Event, because the scheduler then did only part of its work.
 */
export async function runClients(
  selected: Selected,
  clientOf: (user: UserInfo) => Client,
  meters: Meters,
  eventsTimeoutMillis = EVENTS_TIMEOUT_MILLIS,
): Promise<readonly DataItem[]> {
  let bound = 0;
  const client = clientOf(SCHEDULER);
  const informers = new InformerSet({ client, clock: systemClock });
  const log = stderrLog("warn");
  const starting = runKubeScheduler({
    client,
    clock: systemClock,
    informers,
    log: (message, fields) => log("warn", message, fields),
    onAttempt(result, millis) {
      if (result === "scheduled") bound++;
      meters.onAttempt(result, millis);
    },
  });
  informers.start();
  const scheduler = await starting;
  try {
    const admin = clientOf(ADMIN);
    const items = await measure(selected, admin, informers, meters);
    await awaitEvents(admin, bound, eventsTimeoutMillis);
    return items;
  } finally {
    await scheduler.stop();
    informers.stop();
  }
}

async function awaitEvents(client: Client, expected: number, timeoutMillis: number): Promise<void> {
  let last = { found: 0, millis: performance.now() };
  while (true) {
    const { items } = await client.list(events, { fieldSelector: "reason=Scheduled" });
    if (items.length >= expected) return;
    if (items.length > last.found) last = { found: items.length, millis: performance.now() };
    if (performance.now() - last.millis > timeoutMillis) {
      throw new Error(
        `${expected} pods were bound, but only ${items.length} have a Scheduled Event`,
      );
    }
    await sleep(systemClock, EVENTS_POLL_MILLIS);
  }
}

/** @param informers the scheduler's, which the harness watches too, as upstream's does */
async function measure(
  selected: Selected,
  client: Client,
  informers: InformerSet,
  meters: Meters,
): Promise<readonly DataItem[]> {
  const clock = systemClock;
  const progress = new Progress(informers.of(pods), { clock, timeoutMillis: TIMEOUT_MILLIS });
  const items: DataItem[] = [];
  const executor: Executor = new Executor({
    ...{ client, informers, clock, progress, addressing: new Addressing(parseProfile(BALSA)) },
    async observe(phase, perform) {
      const { namespaces, namespaces: [namespace], isMeasured } = phase;
      const { reported } = meters;
      const collector = new ThroughputCollector(performance.now());
      progress.onBound = (where, count) => {
        if (namespaces.includes(where)) collector.add(count, performance.now());
      };
      if (isMeasured) meters.start();
      await perform();
      // The watch delivers the last bindings shortly before the scheduler receives its responses.
      await meters.whenReported(reported + phase.pods);
      if (!isMeasured) return;
      await sleep(clock, 0);
      const name = `${selected.name}/${namespace}`;
      items.push(collector.toItem(name), ...readingItems(name, meters.stop(), executor.nodeCount));
    },
  }, selected);
  try {
    await executor.run();
  } finally {
    progress.close();
  }
  return items;
}
