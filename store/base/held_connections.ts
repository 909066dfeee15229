/** Lets clients wait on a port while its server starts. */
import { createServer, type Socket } from "node:net";

const MAX_WAITING = 64;

export interface HeldConnections extends Disposable {
  /** Resolves to false if the port can't be bound. */
  readonly bound: Promise<boolean>;
  /** Frees the port. @returns the connections, paused; the caller then owns them */
  readonly take: () => readonly Socket[];
}

/** Accepts connections without reading them, as etcd and kube-apiserver do during their start. */
export function holdConnections(address: string, port: number): HeldConnections {
  const waiting: Socket[] = [];
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    if (waiting.length < MAX_WAITING) waiting.push(socket.on("error", () => {}));
    else socket.destroy();
  });
  // The server that takes the port reports problems of the address.
  const bound = new Promise<boolean>((resolve) =>
    server.on("error", () => resolve(false)).listen(port, address, () => resolve(true))
  );
  const take = () => {
    server.close();
    return waiting.splice(0).filter(({ destroyed }) => !destroyed);
  };
  return { bound, take, [Symbol.dispose]: () => take().forEach((socket) => socket.destroy()) };
}
