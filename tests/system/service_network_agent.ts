/**
 * A program for each network namespace: responds over TCP and UDP with its name and the client's
 * address, and connects on request. One line of JSON per request on stdin, and one per response on
 * stdout.
 */
import { createSocket } from "node:dgram";
import process from "node:process";
import { createInterface } from "node:readline";
import { TCP_PORT, UDP_PORT } from "./service_places.ts";

export { TCP_PORT, UDP_PORT };

/** The requests to an agent. */
export type AgentRequest =
  /** Connects `count` times, one after another, or until `millis` are over. */
  | {
    readonly kind: "tcp";
    readonly host: string;
    readonly port: number;
    readonly count?: number;
    readonly millis?: number;
  }
  /** Sends one datagram, always from the same port. */
  | { readonly kind: "udp"; readonly host: string; readonly port: number }
  | { readonly kind: "close" };

/** `NAME ADDRESS`, or "refused", "silent". */
export type AgentResponse = readonly string[];

const TIMEOUT_MILLIS = 400;

function within<T>(work: Promise<T>, otherwise: T): Promise<T> {
  let timer: ReturnType<typeof setTimeout>;
  const late = new Promise<T>((resolve) => {
    timer = setTimeout(() => resolve(otherwise), TIMEOUT_MILLIS);
  });
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}

async function connectOnce(hostname: string, port: number): Promise<string> {
  const opening = Deno.connect({ hostname, port });
  const talk = async () => {
    try {
      using connection = await opening;
      return await new Response(connection.readable).text();
    } catch {
      return "refused";
    }
  };
  return await within(talk(), "silent");
}

async function main(name: string): Promise<void> {
  const listener = Deno.listen({ hostname: "::", port: TCP_PORT });
  const serve = async () => {
    for await (const connection of listener) {
      const { hostname } = connection.remoteAddr;
      const text = `${name} ${hostname.replace("::ffff:", "")}`;
      connection.write(new TextEncoder().encode(text)).catch(() => {})
        .finally(() => connection.close());
    }
  };
  const serving = serve().catch(() => {});
  const server = createSocket("udp4");
  server.on(
    "message",
    (_, from) => server.send(`${name} ${from.address}`, from.port, from.address),
  );
  await new Promise<void>((resolve) => server.bind(UDP_PORT, resolve));
  const client = createSocket("udp4");
  await new Promise<void>((resolve) => client.bind(0, resolve));
  const answer = async (request: AgentRequest): Promise<AgentResponse> => {
    switch (request.kind) {
      case "close":
        listener.close();
        server.close();
        await serving;
        return [];
      case "udp": {
        const heard = Promise.withResolvers<string>();
        client.once("message", (text) => heard.resolve(String(text)));
        client.send("?", request.port, request.host);
        return [await within(heard.promise, "silent")];
      }
      case "tcp": {
        const { host, port, millis = Infinity, count = millis === Infinity ? 1 : Infinity } =
          request;
        const responses: string[] = [];
        const end = Date.now() + millis;
        while (responses.length < count && Date.now() < end) {
          responses.push(await connectOnce(host, port));
        }
        return responses;
      }
    }
  };
  console.log("[]");
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await answer(JSON.parse(line))));
  }
  process.exit(0);
}

if (import.meta.main) await main(Deno.args[0]);
