/**
 * A client behind a load balancer, in a network that the test is not in. When its input ends, it
 * prints its writes as JSON.
 *
 *     deno run writer_process.ts KUBECONFIG ADDRESS...
 */
import { BalancedWriter } from "../../system/servers/balanced_writer.ts";
import { Balancer } from "../../system/servers/balancer.ts";

const [kubeconfig, ...addresses] = Deno.args;
const { port } = new Balancer(addresses.map((hostname) => ({ hostname, port: 6443 })));
const writer = new BalancedWriter(await Deno.readTextFile(kubeconfig), { port, prefix: "write" });
await new Response(Deno.stdin.readable).text();
console.log(JSON.stringify(await writer.stop()));
Deno.exit(0);
