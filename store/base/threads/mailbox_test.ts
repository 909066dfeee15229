/** Tests of the mailbox, with a real worker. */
import assert from "node:assert/strict";
import { createMailbox, serveMailbox } from "./mailbox.ts";

/** @returns for each length of a request, the length and last byte of the response, or the error */
async function callFromWorker(mailbox: SharedArrayBuffer, lengths: number[]): Promise<unknown> {
  const source = `import { callBlocking } from "${import.meta.resolve("./mailbox.ts")}";
    self.onmessage = ({ data: [mailbox, lengths] }) => postMessage(lengths.map((length) => {
      try {
        const response = callBlocking(mailbox, new Uint8Array(length).fill(7));
        return [response.length, response.at(-1)];
      } catch (error) {
        return error.message;
      }
    }));`;
  const worker = new Worker(`data:text/javascript,${encodeURIComponent(source)}`, {
    type: "module",
  });
  try {
    worker.postMessage([mailbox, lengths]);
    return await new Promise((resolve) => worker.onmessage = ({ data }) => resolve(data));
  } finally {
    worker.terminate();
  }
}

Deno.test("each call gets its own response, of any size", async () => {
  const mailbox = createMailbox();
  const doubled = (request: Uint8Array) => new Uint8Array(2 * request.length).fill(request[0] + 1);
  const close = serveMailbox(mailbox, doubled);
  const responses = await callFromWorker(mailbox, [1, 3_000_000, 0, 5]);
  close();
  assert.deepEqual(responses, [[2, 8], [6_000_000, 8], [0, undefined], [10, 8]]);
});

Deno.test("closing ends the call that waits, and rejects later ones", async () => {
  const mailbox = createMailbox();
  const close = serveMailbox(mailbox, (request) => {
    if (request.length === 2) close();
    return request;
  });
  const closed = "the main thread takes no more calls";
  assert.deepEqual(await callFromWorker(mailbox, [1, 2, 3]), [[1, 7], closed, closed]);
});
