/** A write thread: handles the main thread's messages in order, one write at a time. */
import { Channel, decodeJson, encodeJson } from "../../../store/base/threads/channel.ts";
import type { WorkerStart } from "../../../store/base/threads/worker_channel.ts";
import { encodeUtf8 } from "../../api/text/utf8.ts";
import { type CopyChange, type Job, Message, type WriteThreadSettings } from "./messages.ts";
import { Preparer, type Result } from "./preparer.ts";

/** Results are sent together, so that the main thread is woken less often. */
const RESULTS_PER_SEND = 16;

function serve({ end, settings }: WorkerStart<WriteThreadSettings>): void {
  const preparer = new Preparer(settings);
  const steps: (() => void | Promise<void>)[] = [];
  const received: Uint8Array[] = [];
  const results: Result[] = [];
  const sendResults = () => results.splice(0).forEach((result) => send(channel, result));
  const run = async () => {
    for (let at = 0; at < steps.length; at++) {
      await steps[at]();
      if (results.length === RESULTS_PER_SEND) sendResults();
    }
    steps.length = 0;
    sendResults();
  };
  const stepOf = (kind: number, bytes: Uint8Array) => {
    const [first, second] = received.splice(0);
    if (kind === Message.change) {
      const change = decodeJson<CopyChange>(bytes);
      return () => preparer.caches.apply(change, first);
    }
    const job = decodeJson<Job>(bytes);
    return async () => void results.push(await preparer.prepare(job, first, second));
  };
  const channel: Channel = new Channel(end, (kind, _id, bytes) => {
    if (kind === Message.bytes) received.push(bytes.slice());
    else if (steps.push(stepOf(kind, bytes)) === 1) void run();
  });
  channel.send(Message.ready, 0);
}

function send(channel: Channel, result: Result): void {
  switch (result.kind) {
    case "prepared":
      channel.send(Message.bytes, 0, result.value);
      return channel.send(Message.prepared, 0, encodeUtf8(result.text));
    case "unchanged":
      return channel.send(Message.unchanged, 0, encodeJson(result.outcome));
    case "declined":
      return channel.send(Message.declined, 0, encodeJson(result.lacking));
  }
}

self.onmessage = ({ data }: MessageEvent<WorkerStart<WriteThreadSettings>>) => serve(data);
