/** Binds an address before anything starts: to check it, or to let clients wait. */
import { createServer, type Socket } from "node:net";
import { formatHostPort } from "../api/ip.ts";
import { StartupError } from "../machine/startup_error.ts";

/**
 * Checks the address by listening on it for a moment.
 * @param flags flags of address and port, for the message; no address flag = it can't be changed
 * Errors: throws StartupError.
 */
export function checkAddress(
  { address, port }: { readonly address: string; readonly port: number },
  flags: { readonly address?: string; readonly port: string },
): void {
  try {
    Deno.listen({ hostname: address, port }).close();
  } catch (error) {
    throw listenProblem(error, { address, port }, flags);
  }
}

const MAX_WAITING = 64;

export interface HeldConnections extends Disposable {
  /** Frees the port. @returns the connections, paused; the caller then owns them */
  readonly take: () => readonly Socket[];
}

/** Accepts connections without reading them, as kube-apiserver's port does during its start. */
export function holdConnections(address: string, port: number): HeldConnections {
  const waiting: Socket[] = [];
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    if (waiting.length < MAX_WAITING) waiting.push(socket.on("error", () => {}));
    else socket.destroy();
  });
  // The server that takes the port reports problems of the address.
  server.on("error", () => {}).listen(port, address);
  const take = () => {
    server.close();
    return waiting.splice(0).filter(({ destroyed }) => !destroyed);
  };
  return { take, [Symbol.dispose]: () => take().forEach((socket) => socket.destroy()) };
}

function listenProblem(
  error: unknown,
  { address, port }: { readonly address: string; readonly port: number },
  flags: { readonly address?: string; readonly port: string },
): unknown {
  const { AddrInUse, AddrNotAvailable, PermissionDenied } = Deno.errors;
  if (error instanceof AddrInUse) {
    return new StartupError(
      `port ${port} of ${address} is already in use`,
      `stop the program that listens there, or choose another with ${flags.port}`,
    );
  }
  if (error instanceof AddrNotAvailable) {
    return new StartupError(`${flags.address ?? ""}: ${address} is not an address of this machine`);
  }
  if (error instanceof PermissionDenied) {
    return new StartupError(
      `no permission to listen on ${formatHostPort(address, port)}`,
      `choose a port above 1023 with ${flags.port}`,
    );
  }
  return error;
}
