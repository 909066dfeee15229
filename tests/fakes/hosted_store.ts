/** A threaded store whose host runs on the test's own thread, so that it can have a fake disk. */
import { Channel, createChannel } from "../../store/base/threads/channel.ts";
import type { StoreDeps, StoreOptions } from "../../store/mod.ts";
import { StoreHost } from "../../store/thread/host.ts";
import { openThreadedStore, type ServedThread } from "../../store/thread/threaded_store.ts";

export interface HostedStore extends ServedThread {
  readonly host: StoreHost;
  /** Reports an error of the thread. */
  readonly crash: (message: string) => void;
}

/** @param ringBytes a small ring takes many turns for each message */
export async function openHostedStore(
  options: StoreOptions,
  deps: StoreDeps,
  ringBytes?: number,
): Promise<HostedStore> {
  const [here, there] = createChannel(ringBytes);
  const host = new StoreHost(there, deps);
  let crash: HostedStore["crash"] = () => {};
  const served = await openThreadedStore(
    { options, listenClientUrls: [], tls: undefined },
    {
      connect({ onError, onMessage }) {
        crash = onError;
        const channel = new Channel(here, onMessage);
        // Waiting for shared memory does not keep the event loop running.
        const timer = setInterval(() => {}, 1000);
        const terminate = () => {
          clearInterval(timer);
          channel.close();
        };
        return { channel, terminate };
      },
      log: deps.log,
      now: () => deps.timer.now(),
    },
  );
  return { ...served, host, crash };
}
