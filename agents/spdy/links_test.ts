/** Tests of a link over a real socket. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { encode, readAll } from "../../tests/support/spdy/texts.ts";
import { until } from "../../tests/until.ts";
import { socketLink } from "./links.ts";

Deno.test("the last bytes of a peer that closes with unread input are read after a failed write", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const socket = connect(listener.addr.port, "127.0.0.1");
  const [peer] = await Promise.all([listener.accept(), once(socket, "connect")]);
  const link = socketLink(socket, new Uint8Array(0));
  const incoming = ReadableStream.from(link.incoming);
  await link.write(encode("unread input"));
  await peer.write(encode("status"));
  peer.close();
  await until(() => link.write(encode("more")).then(() => false, () => true));
  assert.equal(await readAll(incoming), "status");
});
