/**
 * A backend that is faster than any proxy: it discards an upload, and responds to a GET without end.
 * Argument: its port.
 */
const bytes = new Uint8Array(1024 * 1024);
const HEAD = new TextEncoder().encode(`HTTP/1.1 200 OK\r\ncontent-length: ${2 ** 40}\r\n\r\n`);

async function serve(accepted: Deno.Conn): Promise<void> {
  using conn = accepted;
  const first = new Uint8Array(1);
  await conn.read(first);
  if (String.fromCharCode(first[0]) === "G") {
    for (await conn.write(HEAD);;) await conn.write(bytes);
  }
  while (await conn.read(bytes) !== null);
}

for await (const conn of Deno.listen({ hostname: "127.0.0.1", port: Number(Deno.args[0]) })) {
  // Each transfer is broken off.
  serve(conn).catch(() => {});
}
