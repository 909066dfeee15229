/** The thread of a worker. */
import { setImmediate } from "node:timers";
import { Channel } from "../../../store/base/threads/channel.ts";
import type { WorkerStart } from "../../../store/base/threads/worker_channel.ts";
import { readChanges } from "./change_feed.ts";
import { Link } from "./link.ts";
import type { MainCalls, WorkerCalls, WorkerSettings } from "./messages.ts";
import { WorkerServer } from "./worker_server.ts";

/** The messages of one turn wake the main thread once, and share a sync of the store. */
const TURN_MILLIS = 4;

/** Steps run in a later turn than the changes before them, so watchers have received those. */
function inTurns(): (step: () => void) => void {
  const steps: (() => void)[] = [];
  const run = () => {
    const endMillis = performance.now() + TURN_MILLIS;
    let done = 0;
    do steps[done++](); while (done < steps.length && performance.now() < endMillis);
    steps.splice(0, done);
    if (steps.length > 0) setImmediate(run);
  };
  return (step) => {
    if (steps.push(step) === 1) setImmediate(run);
  };
}

function serve({ end, settings }: WorkerStart<WorkerSettings>): void {
  const server = new WorkerServer(settings, () => link);
  const link: Link<WorkerCalls, MainCalls> = new Link<WorkerCalls, MainCalls>({
    channel: () => channel,
    own: server,
    schedule: inTurns(),
    onChanges: (bytes) => readChanges(bytes, (change) => server.cache.apply(change)),
  });
  const channel: Channel = new Channel(end, (kind, id, bytes) => link.receive(kind, id, bytes));
}

self.onmessage = ({ data }: MessageEvent<WorkerStart<WorkerSettings>>) => serve(data);
