/**
 * A writer in a process of its own, for a network that a test itself is not in. It fails over to
 * another server, and prints each acknowledged name until it gets SIGTERM.
 *
 *     deno run writer_process.ts NAME KUBECONFIG SERVER...
 */
import { Writer } from "../../system/servers/writer.ts";

const [name, kubeconfig, ...servers] = Deno.args;
const writer = new Writer({ name, kubeconfig }, { otherServers: () => servers, pingMillis: 500 });
let printed = 0;

function print(): void {
  for (; printed < writer.acknowledged.length; printed++) console.log(writer.acknowledged[printed]);
}

const timer = setInterval(print, 100);
Deno.addSignalListener("SIGTERM", async () => {
  clearInterval(timer);
  await writer.stop();
  print();
  Deno.exit(0);
});
