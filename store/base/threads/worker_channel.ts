/** Starts a worker with a channel to it. */
import { Channel, type ChannelEnd, createChannel, type OnMessage } from "./channel.ts";

/** The first message that a worker receives by `postMessage`. */
export interface WorkerStart<Settings> {
  readonly end: ChannelEnd;
  readonly settings: Settings;
}

export interface WorkerChannel {
  readonly channel: Channel;
  /** Ends the worker and the channel. */
  terminate(): void;
}

export interface WorkerHandlers {
  readonly onMessage: OnMessage;
  /** Called if the worker can't load, or throws. */
  readonly onError: (message: string) => void;
}

/** @param worker just created, after `canStartWorker` */
export function connectWorker<Settings>(
  worker: Worker,
  settings: Settings,
  { onMessage, onError }: WorkerHandlers,
): WorkerChannel {
  const [here, end] = createChannel();
  const channel = new Channel(here, onMessage);
  worker.postMessage({ end, settings } satisfies WorkerStart<Settings>);
  worker.onerror = (event) => {
    event.preventDefault();
    onError(event.message);
  };
  return {
    channel,
    terminate() {
      worker.terminate();
      channel.close();
    },
  };
}
