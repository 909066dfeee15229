/**
 * Serves a built front end of Headlamp for the cluster of a bench. Its own server is written in Go; for
 * lists it only adds the credentials, as this one does.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { request } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { extname, join } from "node:path";
import { parse } from "yaml";

const CLUSTER = "/clusters/main";
const DOCUMENTS: Readonly<Record<string, unknown>> = {
  "/config": { clusters: [{ name: "main", auth_type: "", meta_data: {} }] },
  "/plugins": [],
};
const TYPES: Readonly<Record<string, string>> = {
  ".css": "text/css",
  ".js": "text/javascript",
  ".svg": "image/svg+xml",
};

export interface Headlamp extends Disposable {
  /** Of the list of all pods. */
  readonly url: string;
}

/** @param directory the `build` directory of Headlamp's front end */
export async function serveHeadlamp(directory: string, kubeconfig: string): Promise<Headlamp> {
  const { clusters: [{ cluster }], users: [{ user }] } = parse(await Deno.readTextFile(kubeconfig));
  const forward = ({ headers, method, url }: IncomingMessage) =>
    request(cluster.server + url!.slice(CLUSTER.length), {
      method,
      headers: Object.fromEntries(
        Object.entries(headers).filter(([name]) => !/^(host|origin|sec-fetch-)/.test(name)),
      ),
      ca: atob(cluster["certificate-authority-data"]),
      cert: atob(user["client-certificate-data"]),
      key: atob(user["client-key-data"]),
    });
  const server = createServer(async (incoming, response) => {
    const { pathname } = new URL(incoming.url!, "http://localhost");
    if (pathname.startsWith(CLUSTER)) {
      incoming.pipe(forward(incoming)).on("error", () => response.destroy())
        .on(
          "response",
          (found) => found.pipe(response.writeHead(found.statusCode!, found.headers)),
        );
    } else if (pathname in DOCUMENTS) {
      response.setHeader("content-type", "application/json").end(
        JSON.stringify(DOCUMENTS[pathname]),
      );
    } else {
      const file = extname(pathname) === "" ? "index.html" : pathname;
      const bytes = await Deno.readFile(join(directory, file)).catch(() => null);
      const type = TYPES[extname(file)] ?? "text/html";
      response.writeHead(bytes === null ? 404 : 200, {
        "content-type": type,
        "cache-control": "max-age=3600",
      }).end(bytes ?? "");
    }
  });
  server.on("upgrade", (incoming, near: Socket) => {
    near.on("error", () => {});
    forward(incoming).on("error", () => near.destroy()).on("upgrade", ({ headers }, far, head) => {
      const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
      near.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join("")}\r\n`);
      near.write(head);
      near.on("close", () => far.destroy()).pipe(far).on("error", () => {}).pipe(near);
    }).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/c/main/pods`,
    [Symbol.dispose]() {
      server.close();
      server.closeAllConnections();
    },
  };
}
