/**
 * Ports on 127.0.0.1 that are forwarded to pods, as by `kubectl port-forward`. Each connection has a
 * WebSocket of its own, so a port works again when the cluster or the pod's server is back.
 */
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
// @ts-types="@types/ws"
import type { WebSocket } from "ws";
import { badRequest, methodNotServed } from "../../../api/status.ts";
import {
  type ApiRequest,
  type ApiResponse,
  jsonResponse,
} from "../../../apiserver/requests/message.ts";
import { type Forward, type ForwardTarget, LOCAL } from "../app/local_features.ts";
import { dataMessage, forwardPath, PORT_PROTOCOL, PortReader } from "../app/data/port_channel.ts";
import { ADDRESS, type Backend } from "./serve.ts";

const MAX_FORWARDS = 100;
const NAME = /^[a-z0-9][a-z0-9.-]{0,252}$/;

interface Opened {
  readonly target: ForwardTarget;
  readonly server: Server;
  readonly sockets: Set<Socket>;
  problem: string;
}

type OpenSocket = (path: string, protocol: string) => Promise<WebSocket>;

/** GET lists the ports, POST opens one, DELETE of `…/PORT` closes it; all return the list. */
export class PortForwards implements Backend {
  readonly prefix = `${LOCAL}forwards`;
  readonly #opened = new Map<number, Opened>();
  readonly #openSocket: OpenSocket;

  constructor(openSocket: OpenSocket) {
    this.#openSocket = openSocket;
  }

  async handle({ body, method, path }: ApiRequest): Promise<ApiResponse> {
    if (method === "POST") await this.#open(requestIn(body));
    else if (method === "DELETE") this.#close(Number(path.slice(this.prefix.length + 1)));
    else if (method !== "GET") throw methodNotServed();
    const all = [...this.#opened].map(([localPort, { problem, target }]): Forward => (
      { ...target, localPort, problem }
    ));
    return jsonResponse(200, all);
  }

  signedOut(): void {
    this.close();
  }

  close(): void {
    for (const localPort of this.#opened.keys()) this.#close(localPort);
  }

  async #open({ localPort, ...target }: Omit<Forward, "problem">): Promise<void> {
    if (this.#opened.size >= MAX_FORWARDS) {
      throw badRequest(`${MAX_FORWARDS} ports are forwarded already; stop one of them`);
    }
    const options = { allowHalfOpen: true, noDelay: true };
    const server = createServer(options, (socket) => this.#serve(opened, socket));
    const opened: Opened = { target, server, sockets: new Set(), problem: "" };
    await new Promise<void>((resolve, reject) => {
      server.on("error", ({ message }) => {
        reject(badRequest(`can't open port ${localPort} (${message}); choose another one`));
      });
      server.listen(localPort, ADDRESS, resolve);
    });
    this.#opened.set((server.address() as AddressInfo).port, opened);
  }

  #close(localPort: number): void {
    const opened = this.#opened.get(localPort);
    this.#opened.delete(localPort);
    opened?.server.close();
    for (const socket of opened?.sockets ?? []) socket.destroy();
  }

  async #serve(opened: Opened, socket: Socket): Promise<void> {
    opened.sockets.add(socket);
    socket.on("close", () => opened.sockets.delete(socket)).on("error", () => socket.destroy());
    try {
      const channel = await this.#openSocket(forwardPath(opened.target), PORT_PROTOCOL);
      opened.problem = await join(socket, channel);
    } catch (error) {
      opened.problem = (error as Error).message;
      socket.destroy();
    }
  }
}

/** A client that has sent everything gets this long for each further part of the response. */
const HALF_CLOSED_MILLIS = 5_000;

/** Copies both directions; a slow side pauses the other. @returns the problem; "" = none */
function join(socket: Socket, channel: WebSocket): Promise<string> {
  const reader = new PortReader();
  channel.on("open", () => {
    if (socket.destroyed) return channel.terminate();
    socket.on("data", (bytes: Uint8Array) => {
      socket.pause();
      channel.send(dataMessage(bytes), () => socket.resume());
    });
  });
  channel.on("message", (message: Uint8Array) => {
    const bytes = reader.read(message);
    if (bytes.length > 0 && !socket.write(bytes)) channel.pause();
  });
  socket.on("drain", () => channel.resume()).on("close", () => channel.terminate());
  // The protocol can't close one direction.
  socket.on("end", () => socket.setTimeout(HALF_CLOSED_MILLIS, () => socket.destroy()));
  return new Promise((resolve) => {
    channel.on("error", ({ message }) => resolve(socket.destroyed ? "" : message));
    channel.on("close", () => {
      socket.end(() => socket.destroy());
      resolve(reader.problem);
    });
  });
}

/** Errors: throws ApiError 400. */
function requestIn(body: Uint8Array): Omit<Forward, "problem"> {
  let given: Partial<Record<keyof Forward, unknown>> = {};
  try {
    given = JSON.parse(new TextDecoder().decode(body)) ?? {};
  } catch {
    // Reported below.
  }
  const { localPort = 0, namespace, pod, port } = given;
  const isName = (text: unknown): text is string => typeof text === "string" && NAME.test(text);
  const isPort = (value: unknown, least: number): value is number =>
    Number.isInteger(value) && Number(value) >= least && Number(value) <= 65_535;
  if (!isName(namespace) || !isName(pod)) throw badRequest("namespace and pod must be names");
  if (!isPort(port, 1) || !isPort(localPort, 0)) throw badRequest("ports are from 1 to 65535");
  return { localPort, namespace, pod, port };
}
