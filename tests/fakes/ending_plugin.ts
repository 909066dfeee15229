/**
 * A plugin in its own process, on `node:http2` and not on the project's server. It responds to each
 * gRPC call with an empty message, and to `Wait` only when it exits. A line on its standard input
 * selects how it ends; any line on its output reports that it serves.
 */
import { Buffer } from "node:buffer";
import { createServer, type ServerHttp2Session, type ServerHttp2Stream } from "node:http2";

export type Ending = "GOAWAY" | "close" | "destroy";

const EMPTY_MESSAGE = Buffer.from([0, 0, 0, 0, 0]);

export class EndingPlugin {
  readonly #child: Deno.ChildProcess;

  private constructor(child: Deno.ChildProcess) {
    this.#child = child;
  }

  static async start(socketPath: string): Promise<EndingPlugin> {
    const args = ["run", "--quiet", "--no-config", "-A", import.meta.filename!, socketPath];
    const options = { args, stdin: "piped", stdout: "piped" } as const;
    const child = new Deno.Command(Deno.execPath(), options).spawn();
    const reader = child.stdout.getReader();
    await reader.read();
    reader.releaseLock();
    return new EndingPlugin(child);
  }

  /** Resolves when the process has ended. */
  async end(ending: Ending): Promise<void> {
    const writer = this.#child.stdin.getWriter();
    await writer.write(new TextEncoder().encode(ending));
    await writer.close();
    await Promise.all([this.#child.stdout.cancel(), this.#child.status]);
  }
}

function answer(stream: ServerHttp2Stream): void {
  const head = { ":status": 200, "content-type": "application/grpc" };
  stream.respond(head, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.end(EMPTY_MESSAGE);
}

/** Go's `GracefulStop` sends two GOAWAY frames: first without a limit, then with the last stream. */
function endSession(session: ServerHttp2Session, ending: Ending): void {
  if (ending === "destroy") return session.destroy();
  if (ending === "close") return session.close();
  session.goaway(0, 2 ** 31 - 1);
  setTimeout(() => session.close(), 50);
}

if (import.meta.main) {
  await Deno.remove(Deno.args[0]).catch(() => {});
  const sessions = new Set<ServerHttp2Session>();
  const waiting: ServerHttp2Stream[] = [];
  const server = createServer();
  server.on("session", (session) => {
    sessions.add(session);
    session.on("error", () => {});
  });
  server.on("stream", (opened, headers) => {
    const stream = opened as ServerHttp2Stream;
    stream.on("error", () => {});
    stream.resume();
    if (headers[":path"]?.endsWith("/Wait")) waiting.push(stream);
    else stream.on("end", () => answer(stream));
  });
  server.listen(Deno.args[0], () => console.log("serving"));
  const ending = await new Response(Deno.stdin.readable).text() as Ending;
  for (const session of sessions) endSession(session, ending);
  if (ending !== "destroy") waiting.forEach(answer);
  setTimeout(() => Deno.exit(0), 300);
}
