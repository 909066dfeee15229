/**
 * Sends requests through the Ingresses of nodes until its input ends, and keeps one upgraded
 * connection to each. It prints a line for each outcome. Arguments: the CA, and the addresses.
 */
import { Agent, type RequestOptions } from "node:https";
import { openRequest } from "../../../store/base/deno/open_request.ts";

const [ca, ...hosts] = Deno.args;
const site = { ca, servername: "shop.example", headers: { host: "shop.example" }, timeout: 30_000 };

async function repeat(kind: string, millis: number, options: RequestOptions): Promise<void> {
  for (;;) {
    const outcome = await new Promise((resolve) => {
      const sent = openRequest(
        { protocol: "https:", isRepeatable: false, ...site, ...options },
        (response) => {
          response.resume().on("close", () => resolve(response.complete && response.statusCode));
        },
      );
      sent.on("upgrade", (_, socket) => {
        socket.on("data", () => console.log(`${kind} ok at ${options.host}`)).on("error", resolve)
          .on(
            "close",
            resolve,
          );
      }).on("error", resolve).on("timeout", () => resolve("timeout")).end();
    });
    console.log(
      outcome === 200
        ? `${kind} ok at ${options.host}`
        : `${kind} failed at ${options.host}: ${outcome}`,
    );
    await new Promise((resolve) => setTimeout(resolve, millis));
  }
}

for (const host of hosts) {
  void repeat("page", 100, { host, agent: new Agent({ keepAlive: true }) });
  void repeat("page", 300, { host, agent: false });
  const headers = { ...site.headers, connection: "upgrade", upgrade: "websocket" };
  void repeat("socket", 500, { host, agent: false, path: "/socket", headers });
}
await Deno.stdin.readable.pipeTo(new WritableStream());
Deno.exit();
