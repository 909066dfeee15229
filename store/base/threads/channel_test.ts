import assert from "node:assert/strict";
import fc from "fast-check";
import { Channel, createChannel } from "./channel.ts";
import { connectWorker } from "./worker_channel.ts";

const message = fc.tuple(fc.nat(255), fc.nat(2 ** 32 - 1), fc.uint8Array({ size: "large" }));

Deno.test("messages of any length arrive whole and in order through a ring of any size", () =>
  fc.assert(
    fc.asyncProperty(
      fc.constantFrom(64, 256, 4096),
      fc.array(fc.tuple(message, fc.boolean()), { minLength: 1, maxLength: 30 }),
      async (ringBytes, steps) => {
        const [a, b] = createChannel(ringBytes);
        const received: unknown[] = [];
        const done = Promise.withResolvers<void>();
        const sender = new Channel(a, () => {});
        const receiver = new Channel(b, (kind, id, bytes) => {
          if (received.push([kind, id, bytes.slice()]) === steps.length) done.resolve();
        });
        // Waiting for shared memory does not keep the event loop running.
        const timer = setInterval(() => {}, 1000);
        for (const [[kind, id, bytes], pauses] of steps) {
          const reused = new Uint8Array(new ArrayBuffer(bytes.length + 8), id % 8, bytes.length);
          reused.set(bytes);
          sender.send(kind, id, reused);
          reused.fill(0);
          if (pauses) await new Promise((resolve) => setTimeout(resolve, 0));
        }
        await done.promise;
        clearInterval(timer);
        assert.equal(sender.unsentBytes, 0);
        sender.close();
        receiver.close();
        assert.deepEqual(received, steps.map(([sent]) => sent));
      },
    ),
    { numRuns: 60 },
  ));

function workerOf(source: string): Worker {
  return new Worker(`data:text/javascript,${encodeURIComponent(source)}`, { type: "module" });
}

Deno.test("no wake-up is lost between two threads that reply to each other", async () => {
  const ROUNDS = 20_000;
  const done = Promise.withResolvers<number>();
  const echo = workerOf(`
    import { Channel } from "${import.meta.resolve("./channel.ts")}";
    onmessage = ({ data: { end, settings } }) => {
      const channel = new Channel(end, (kind, id, bytes) => channel.send(kind, id + settings, bytes));
    };`);
  let bytesBack = 0;
  const worker = connectWorker(echo, 1, {
    onMessage: (kind, id, { length }) => {
      bytesBack += length;
      if (id === ROUNDS) done.resolve(bytesBack);
      else worker.channel.send(kind, id, new Uint8Array(1000));
    },
    onError: done.reject,
  });
  worker.channel.send(0, 0, new Uint8Array(1000));
  assert.equal(await done.promise.finally(worker.terminate), ROUNDS * 1000);
});

Deno.test("the error of a worker is reported, and does not end the process", async () => {
  const { promise, resolve } = Promise.withResolvers<string>();
  const worker = connectWorker(workerOf(`throw new Error("broken")`), null, {
    onMessage: () => {},
    onError: resolve,
  });
  assert.match(await promise.finally(worker.terminate), /broken/);
});
