/**
 * A socket thread: does the TLS handshakes, the encryption and the system calls of the connections
 * that it is given, and relays their plain bytes. The bytes are opaque here.
 */
import { Socket } from "node:net";
import type { Server } from "node:tls";
import { acceptedSocketOf } from "../deno/sockets.ts";
import { HANDSHAKE_MILLIS } from "../node_server.ts";
import { Channel, type ChannelEnd, decodeJson, encodeJson } from "../threads/channel.ts";
import type { WorkerStart } from "../threads/worker_channel.ts";
import { type ByteSocket, socketOfNet, socketOfTls } from "../http2/socket.ts";
import { createTlsServer, setTls, type TlsServerConfig } from "../http2/tls_server.ts";
import { Message, type SocketProblem } from "./messages.ts";
import { RelayedSocket } from "./relayed_socket.ts";

/** Time for a client to receive the last bytes of a connection that the server has closed. */
const LINGER_MILLIS = HANDSHAKE_MILLIS;

interface Connection {
  readonly socket: Socket;
  readonly relayed: RelayedSocket;
}

class Relay {
  readonly #channel: Channel;
  readonly #connections = new Map<number, Connection>();
  /** The ID of each accepted socket. */
  readonly #ids = new WeakMap<Socket, number>();
  /** Null on a port without TLS. */
  #tls: Server | null = null;

  constructor(end: ChannelEnd) {
    this.#channel = new Channel(end, (kind, id, bytes) => this.#receive(kind, id, bytes));
    this.#channel.send(Message.ready, 0);
  }

  #receive(kind: number, id: number, bytes: Uint8Array): void {
    if (kind === Message.tls) return this.#useTls(decodeJson(bytes));
    if (kind === Message.adopt) return this.#adopt(id, decodeJson(bytes));
    const connection = this.#connections.get(id);
    if (connection === undefined) return;
    if (kind === Message.abort) return void connection.socket.destroy();
    connection.relayed.receive(kind, bytes);
    if (kind !== Message.close) return;
    const timer = setTimeout(() => connection.socket.destroy(), LINGER_MILLIS);
    connection.socket.once("close", () => clearTimeout(timer));
  }

  #useTls(config: TlsServerConfig): void {
    if (this.#tls !== null) return setTls(this.#tls, config);
    this.#tls = createTlsServer(config, {
      onSecure: (socket) => {
        this.#relay(this.#ids.get(acceptedSocketOf(socket))!, socket, socketOfTls(socket));
      },
      onError: (...problem: SocketProblem) =>
        this.#channel.send(Message.problem, 0, encodeJson(problem)),
    });
  }

  #adopt(id: number, fd: number): void {
    // The main thread decides when to close a connection whose client has ended.
    const socket = new Socket({ fd, readable: true, writable: true, allowHalfOpen: true });
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      this.#connections.get(id)?.relayed.disconnected();
      this.#connections.delete(id);
      this.#channel.send(Message.released, id);
    });
    if (this.#tls === null) return this.#relay(id, socket, socketOfNet(socket));
    this.#ids.set(socket, id);
    this.#tls.emit("connection", socket);
  }

  #relay(id: number, socket: Socket, client: ByteSocket): void {
    const relayed = new RelayedSocket(this.#channel, id, client.peer);
    this.#connections.set(id, { socket, relayed });
    this.#channel.send(Message.opened, id, encodeJson(client.peer));
    const fail = () => void socket.destroy();
    client.start((bytes) => relayed.forward(bytes), () => this.#channel.send(Message.end, id));
    relayed.start((bytes) => client.write(bytes.slice()).catch(fail), () => client.close());
  }
}

self.onmessage = ({ data }: MessageEvent<WorkerStart<null>>) => void new Relay(data.end);
