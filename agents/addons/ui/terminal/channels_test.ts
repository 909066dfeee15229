/** Tests of the terminal's messages, which the API server's own code reads in `tests/node/`. */
import assert from "node:assert/strict";
import { inputMessage, protocolsOf, readMessage, sizeMessage } from "./channels.ts";

const bytes = (channel: number, text: string) =>
  new Uint8Array([channel, ...new TextEncoder().encode(text)]);

Deno.test("terminal: input, size and token are encoded as Kubernetes expects them", () => {
  assert.deepEqual(inputMessage("é"), bytes(0, "é"));
  assert.deepEqual(sizeMessage(80, 24), bytes(4, '{"Width":80,"Height":24}'));
  assert.deepEqual(protocolsOf(null), ["v5.channel.k8s.io"]);
  assert.equal(protocolsOf("a?~")[1], "base64url.bearer.authorization.k8s.io.YT9-");
});

Deno.test("terminal: output, errors and the end of the command are read", () => {
  assert.deepEqual(readMessage(bytes(1, "x")), {
    kind: "output",
    bytes: bytes(1, "x").subarray(1),
  });
  assert.equal(readMessage(bytes(2, "x"))!.kind, "output");
  const end = (status: object) => readMessage(bytes(3, JSON.stringify(status)));
  assert.deepEqual(end({ status: "Success" }), { kind: "end", problem: "" });
  assert.deepEqual(end({ status: "Failure", message: "exit code 2" }), {
    kind: "end",
    problem: "exit code 2",
  });
  assert.equal(readMessage(bytes(9, "x")), null);
});
