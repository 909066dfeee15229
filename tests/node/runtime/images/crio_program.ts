/**
 * Serves a configuration like CRI-O's socket, and exits with 0 on the signal for a reload.
 * Arguments: the socket, and the text.
 */
const [path, text] = Deno.args;
Deno.addSignalListener("SIGHUP", () => Deno.exit(0));
Deno.serve(
  { path, onListen() {} },
  ({ url }) => new Response(text, { status: url.endsWith("/config") ? 200 : 404 }),
);
