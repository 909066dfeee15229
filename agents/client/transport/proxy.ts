/**
 * Connections through a proxy: a tunnel by HTTP's CONNECT, or SOCKS5.
 * Source: RFC 9110 section 9.3.6, RFC 1928, RFC 1929.
 */
import { connect as connectTcp, type Socket } from "node:net";
import { connectTls } from "../../../store/base/tls/client.ts";
import { parseAddress } from "../../api/ip.ts";
import { basic } from "./credentials.ts";

const DEFAULT_PORTS: Readonly<Record<string, number>> = {
  "http:": 80,
  "https:": 443,
  "socks5:": 1080,
  "socks5h:": 1080,
};
/** A response to CONNECT has a status line and few fields. */
const MAX_HEAD_BYTES = 16 * 1024;

/** The host of a URL, an IPv6 address without its brackets. */
export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, "");
}

export function portOf(url: URL): number {
  return url.port === "" ? DEFAULT_PORTS[url.protocol] : Number(url.port);
}

/** The credentials in a proxy's URL; undefined if it has none. */
export function proxyAuthorization(proxy: URL): string | undefined {
  if (proxy.username === "" && proxy.password === "") return undefined;
  return basic(decodeURIComponent(proxy.username), decodeURIComponent(proxy.password));
}

/**
 * Opens a socket to `host:port` through a proxy.
 * @param opened called for each socket as soon as it exists
 * Errors: rejects with the proxy's error, or with the reason why it can't be reached.
 */
export async function throughProxy(
  proxy: string,
  host: string,
  port: number,
  opened: (socket: Socket) => void,
): Promise<Socket> {
  const url = new URL(proxy);
  const name = `proxy ${url.protocol}//${url.host}`;
  try {
    const socket = await connectProxy(url, opened);
    const reader = new SocketReader(socket);
    const open = url.protocol.startsWith("socks5") ? connectThroughSocks : openTunnel;
    await open(socket, reader, url, host, port);
    reader.release();
    return socket;
  } catch (error) {
    throw new Error(`${name}: ${error instanceof Error ? error.message : error}`);
  }
}

function connectProxy(url: URL, opened: (socket: Socket) => void): Promise<Socket> {
  const target = { host: hostOf(url), port: portOf(url) };
  return new Promise((resolve, reject) => {
    const connected = () => resolve(socket);
    const socket: Socket = url.protocol === "https:"
      ? connectTls(target, {}, connected)
      : connectTcp({ ...target, noDelay: true }, connected);
    opened(socket);
    socket.once("error", reject);
  });
}

async function openTunnel(
  socket: Socket,
  reader: SocketReader,
  proxy: URL,
  host: string,
  port: number,
): Promise<void> {
  const target = host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
  const authorization = proxyAuthorization(proxy);
  const proof = authorization === undefined ? "" : `Proxy-Authorization: ${authorization}\r\n`;
  socket.write(`CONNECT ${target} HTTP/1.1\r\nHost: ${target}\r\n${proof}\r\n`);
  const [status] = (await reader.head()).split("\r\n");
  const code = Number(/^HTTP\/1\.[01] (\d{3})/.exec(status)?.[1] ?? 0);
  if (code < 200 || code > 299) throw new Error(`it rejects the connection: ${status}`);
}

const SOCKS_VERSION = 5;
const NO_AUTHENTICATION = 0;
const USER_AND_PASSWORD = 2;
const SOCKS_FAILURES = [
  "",
  "general failure",
  "not allowed by its rules",
  "network unreachable",
  "host unreachable",
  "connection refused",
  "time to live expired",
  "command not supported",
  "address type not supported",
];

async function connectThroughSocks(
  socket: Socket,
  reader: SocketReader,
  proxy: URL,
  host: string,
  port: number,
): Promise<void> {
  const named = (text: string) => {
    const bytes = new TextEncoder().encode(text);
    if (bytes.length > 255) throw new Error("a name of more than 255 bytes");
    return [bytes.length, ...bytes];
  };
  const user = decodeURIComponent(proxy.username);
  const method = user === "" ? NO_AUTHENTICATION : USER_AND_PASSWORD;
  socket.write(Uint8Array.of(SOCKS_VERSION, 1, method));
  const [version, chosen] = await reader.bytes(2);
  if (version !== SOCKS_VERSION) throw new Error("it does not speak SOCKS5");
  if (chosen !== method) throw new Error("it requires another authentication method");
  if (method === USER_AND_PASSWORD) {
    const password = decodeURIComponent(proxy.password);
    socket.write(Uint8Array.of(1, ...named(user), ...named(password)));
    if ((await reader.bytes(2))[1] !== 0) throw new Error("it rejects the user and password");
  }
  const address = parseAddress(host);
  // The proxy resolves names: it can know others than this machine.
  const target = address === null
    ? [3, ...named(host)]
    : address.family === 4
    ? [1, ...bytesOf(address.bits, 4)]
    : [4, ...bytesOf(address.bits, 16)];
  socket.write(Uint8Array.of(SOCKS_VERSION, 1, 0, ...target, port >> 8, port & 255));
  const [, reply, , kind] = await reader.bytes(4);
  if (reply !== 0) throw new Error(SOCKS_FAILURES[reply] ?? `failure ${reply}`);
  const addressBytes = kind === 1 ? 4 : kind === 4 ? 16 : (await reader.bytes(1))[0];
  await reader.bytes(addressBytes + 2);
}

/** Most significant byte first. */
function bytesOf(bits: bigint, count: number): number[] {
  return Array.from(
    { length: count },
    (_, i) => Number((bits >> BigInt(8 * (count - 1 - i))) & 255n),
  );
}

/** Reads responses of known length, and leaves the rest to the socket's next reader. */
class SocketReader {
  readonly #socket: Socket;
  #buffer = new Uint8Array();
  #ended = false;
  #wake = () => {};
  readonly #onData = (chunk: Uint8Array) => {
    const joined = new Uint8Array(this.#buffer.length + chunk.length);
    joined.set(this.#buffer);
    joined.set(chunk, this.#buffer.length);
    this.#buffer = joined;
    this.#wake();
  };
  readonly #onEnd = () => {
    this.#ended = true;
    this.#wake();
  };

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on("data", this.#onData);
    socket.on("close", this.#onEnd);
    socket.on("end", this.#onEnd);
  }

  async bytes(count: number): Promise<Uint8Array> {
    await this.#until(() => this.#buffer.length >= count);
    return this.#take(count);
  }

  /** Reads an HTTP head, without the empty line at its end. */
  async head(): Promise<string> {
    let end = -1;
    const text = () => new TextDecoder("latin1").decode(this.#buffer);
    await this.#until(() => {
      if (this.#buffer.length > MAX_HEAD_BYTES) throw new Error("its response is too long");
      return (end = text().indexOf("\r\n\r\n")) >= 0;
    });
    return new TextDecoder("latin1").decode(this.#take(end + 4)).slice(0, end);
  }

  release(): void {
    this.#socket.pause();
    this.#socket.off("data", this.#onData);
    this.#socket.off("close", this.#onEnd);
    this.#socket.off("end", this.#onEnd);
    if (this.#buffer.length > 0) this.#socket.unshift(this.#buffer);
  }

  #take(count: number): Uint8Array {
    const taken = this.#buffer.slice(0, count);
    this.#buffer = this.#buffer.slice(count);
    return taken;
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds()) {
      if (this.#ended) throw new Error("it closed the connection");
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }
}
