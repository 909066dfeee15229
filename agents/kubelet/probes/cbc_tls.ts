/**
 * TLS 1.2 with CBC cipher suites, for probes of servers that offer nothing newer; Deno's TLS does
 * not support these suites, and Go's does. Accepts any certificate, as all probes do, so the
 * signature of the server's key is not verified either. Do not use it for secrets.
 * Source: RFC 5246, RFC 8422.
 */
import {
  createCipheriv,
  createDecipheriv,
  createECDH,
  createHash,
  createHmac,
  randomBytes,
} from "node:crypto";
import { joinBytes } from "../../../store/base/join_bytes.ts";
import type { ByteStream } from "./byte_stream.ts";

const VERSION = [3, 3];
const CHANGE_CIPHER_SPEC = 20;
const ALERT = 21;
const HANDSHAKE = 22;
const DATA = 23;
const MAX_RECORD_BYTES = 16 * 1024;
const MAX_HANDSHAKE_BYTES = 256 * 1024;
const CLOSE_NOTIFY = 0;
const P256 = 23;
const MAC_BYTES = 20;
const BLOCK_BYTES = 16;

/** AES key length in bytes by suite: ECDHE with ECDSA or RSA, AES-CBC, and HMAC-SHA1. */
const SUITES: ReadonlyMap<number, number> = new Map([
  [0xc009, 16],
  [0xc013, 16],
  [0xc00a, 32],
  [0xc014, 32],
]);

/** Types of handshake messages. */
const CLIENT_HELLO = 1;
const SERVER_HELLO = 2;
const CERTIFICATE = 11;
const SERVER_KEY_EXCHANGE = 12;
const CERTIFICATE_REQUEST = 13;
const SERVER_HELLO_DONE = 14;
const CLIENT_KEY_EXCHANGE = 16;
const FINISHED = 20;

const ascii = (text: string) => new TextEncoder().encode(text);
const uint16 = (value: number) => [value >> 8 & 255, value & 255];
const uint24 = (value: number) => [value >> 16 & 255, ...uint16(value)];

/**
 * @param below a fresh connection to the server
 * @param serverName null for an address
 * Errors: rejects if the server has none of these suites.
 */
export async function openCbcTls(
  below: ByteStream,
  serverName: string | null,
): Promise<ByteStream> {
  const records = new Records(below);
  await new Handshake(records).run(serverName);
  return {
    async read() {
      for (;;) {
        const record = await records.read();
        if (record === null) return null;
        // Other records are requests for another handshake, which may be ignored.
        if (record.type === DATA && record.data.length > 0) return record.data;
      }
    },
    write: (bytes) => records.write(DATA, bytes),
    close: () => below.close(),
  };
}

interface Keys {
  readonly mac: Uint8Array;
  readonly cipher: Uint8Array;
}

/** Records of one connection, plain until `protect` is called for a direction. */
class Records {
  readonly #stream: ByteStream;
  #buffer: Uint8Array = new Uint8Array();
  readonly #keys: Record<"read" | "write", Keys | null> = { read: null, write: null };
  readonly #counts = { read: 0, write: 0 };

  constructor(stream: ByteStream) {
    this.#stream = stream;
  }

  protect(direction: "read" | "write", keys: Keys): void {
    this.#keys[direction] = keys;
    this.#counts[direction] = 0;
  }

  async write(type: number, bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; at += MAX_RECORD_BYTES) {
      const data = this.#encrypt(type, bytes.subarray(at, at + MAX_RECORD_BYTES));
      const head = Uint8Array.of(type, ...VERSION, ...uint16(data.length));
      await this.#stream.write(joinBytes([head, data]));
    }
  }

  /** @returns null at the end. Errors: rejects on an alert, or a malformed record. */
  async read(): Promise<{ readonly type: number; readonly data: Uint8Array } | null> {
    const head = await this.#take(5);
    if (head === null) return null;
    const [type, major, , high, low] = head;
    const length = high << 8 | low;
    if (major !== VERSION[0] || length > MAX_RECORD_BYTES + 2048) {
      throw new Error("tls: first record does not look like a TLS handshake");
    }
    const sealed = await this.#take(length);
    if (sealed === null) throw new Error("unexpected EOF");
    const data = this.#decrypt(type, sealed);
    if (type !== ALERT) return { type, data };
    if (data[1] === CLOSE_NOTIFY) return null;
    throw new Error(`remote error: tls: alert ${data[1]}`);
  }

  #encrypt(type: number, data: Uint8Array): Uint8Array {
    const keys = this.#keys.write;
    if (keys === null) return data;
    const count = BLOCK_BYTES - (data.length + MAC_BYTES) % BLOCK_BYTES;
    const padding = new Uint8Array(count).fill(count - 1);
    const iv = randomBytes(BLOCK_BYTES);
    const cipher = createCipheriv(cipherOf(keys), keys.cipher, iv).setAutoPadding(false);
    const mac = macOf(keys, this.#counts.write++, type, data);
    return joinBytes([iv, cipher.update(joinBytes([data, mac, padding])), cipher.final()]);
  }

  #decrypt(type: number, sealed: Uint8Array): Uint8Array {
    const keys = this.#keys.read;
    if (keys === null) return sealed;
    if (sealed.length < 3 * BLOCK_BYTES || sealed.length % BLOCK_BYTES !== 0) {
      throw new Error("tls: bad record length");
    }
    const iv = sealed.subarray(0, BLOCK_BYTES);
    const cipher = createDecipheriv(cipherOf(keys), keys.cipher, iv).setAutoPadding(false);
    const plain = joinBytes([cipher.update(sealed.subarray(BLOCK_BYTES)), cipher.final()]);
    const end = plain.length - 1 - plain[plain.length - 1] - MAC_BYTES;
    const data = plain.subarray(0, Math.max(0, end));
    const mac = macOf(keys, this.#counts.read++, type, data);
    if (end < 0 || !isEqual(mac, plain.subarray(end, end + MAC_BYTES))) {
      throw new Error("tls: bad record MAC");
    }
    return data;
  }

  /** @returns null if the stream has ended before the first byte */
  async #take(count: number): Promise<Uint8Array | null> {
    while (this.#buffer.length < count) {
      const next = await this.#stream.read();
      if (next === null && this.#buffer.length === 0) return null;
      if (next === null) throw new Error("unexpected EOF");
      this.#buffer = joinBytes([this.#buffer, next]);
    }
    const taken = this.#buffer.subarray(0, count);
    this.#buffer = this.#buffer.subarray(count);
    return taken;
  }
}

/** The client's side of a full handshake. */
class Handshake {
  readonly #records: Records;
  readonly #hash = createHash("sha256");
  readonly #key = createECDH("prime256v1");
  readonly #random = new Uint8Array(randomBytes(32));
  #buffer: Uint8Array = new Uint8Array();
  #serverRandom: Uint8Array = new Uint8Array();
  #keyBytes = 0;
  #premaster: Uint8Array = new Uint8Array();
  #wantsCertificate = false;

  constructor(records: Records) {
    this.#records = records;
  }

  async run(serverName: string | null): Promise<void> {
    const point = this.#key.generateKeys();
    await this.#send(CLIENT_HELLO, clientHello(this.#random, serverName));
    await this.#receiveHello();
    if (this.#wantsCertificate) await this.#send(CERTIFICATE, Uint8Array.of(0, 0, 0));
    await this.#send(CLIENT_KEY_EXCHANGE, Uint8Array.of(point.length, ...point));
    const randoms = joinBytes([this.#random, this.#serverRandom]);
    const master = prf(this.#premaster, "master secret", randoms, 48);
    const { client, server } = this.#deriveKeys(master);
    await this.#records.write(CHANGE_CIPHER_SPEC, Uint8Array.of(1));
    this.#records.protect("write", client);
    await this.#send(FINISHED, prf(master, "client finished", this.#digest(), 12));
    await this.#receiveFinished(master, server);
  }

  #deriveKeys(master: Uint8Array): { readonly client: Keys; readonly server: Keys } {
    const size = 2 * (MAC_BYTES + this.#keyBytes);
    const randoms = joinBytes([this.#serverRandom, this.#random]);
    const block = prf(master, "key expansion", randoms, size);
    const macs = 2 * MAC_BYTES;
    return {
      client: {
        mac: block.subarray(0, MAC_BYTES),
        cipher: block.subarray(macs, macs + this.#keyBytes),
      },
      server: {
        mac: block.subarray(MAC_BYTES, macs),
        cipher: block.subarray(macs + this.#keyBytes),
      },
    };
  }

  async #receiveHello(): Promise<void> {
    for (;;) {
      const { body, type } = await this.#receive();
      if (type === SERVER_HELLO) this.#takeServerHello(body);
      else if (type === SERVER_KEY_EXCHANGE) this.#takeServerKey(body);
      else if (type === CERTIFICATE_REQUEST) this.#wantsCertificate = true;
      else if (type === SERVER_HELLO_DONE) break;
    }
    if (this.#premaster.length === 0) throw new Error("tls: the server has sent no key");
  }

  #takeServerHello(body: Uint8Array): void {
    const at = 35 + body[34];
    const suite = body[at] << 8 | body[at + 1];
    const keyBytes = SUITES.get(suite);
    if (body[0] !== VERSION[0] || body[1] !== VERSION[1] || keyBytes === undefined) {
      throw new Error("tls: server selected unsupported protocol version or cipher suite");
    }
    this.#keyBytes = keyBytes;
    this.#serverRandom = body.slice(2, 34);
  }

  #takeServerKey(body: Uint8Array): void {
    const [kind, high, low, length] = body;
    if (kind !== 3 || (high << 8 | low) !== P256) throw new Error("tls: unsupported curve");
    this.#premaster = new Uint8Array(this.#key.computeSecret(body.slice(4, 4 + length)));
  }

  async #receiveFinished(master: Uint8Array, keys: Keys): Promise<void> {
    let record = await this.#records.read();
    // A session ticket can precede the data.
    while (record?.type === HANDSHAKE) {
      this.#hash.update(record.data);
      record = await this.#records.read();
    }
    if (record?.type !== CHANGE_CIPHER_SPEC) throw new Error("tls: unexpected message");
    this.#records.protect("read", keys);
    const expected = prf(master, "server finished", this.#digest(), 12);
    const { body, type } = await this.#receive();
    if (type !== FINISHED || !isEqual(body, expected)) {
      throw new Error("tls: server's Finished message is incorrect");
    }
  }

  #digest(): Uint8Array {
    return this.#hash.copy().digest();
  }

  async #send(type: number, body: Uint8Array): Promise<void> {
    const message = joinBytes([Uint8Array.of(type, ...uint24(body.length)), body]);
    this.#hash.update(message);
    await this.#records.write(HANDSHAKE, message);
  }

  /** Messages may share a record, or extend over several. */
  async #receive(): Promise<{ readonly type: number; readonly body: Uint8Array }> {
    for (;;) {
      const [type, a, b, c] = this.#buffer;
      const end = 4 + (a << 16 | b << 8 | c);
      if (this.#buffer.length >= 4 && this.#buffer.length >= end) {
        const message = this.#buffer.subarray(0, end);
        this.#buffer = this.#buffer.subarray(end);
        this.#hash.update(message);
        return { type, body: message.subarray(4) };
      }
      const record = await this.#records.read();
      if (record === null) throw new Error("EOF");
      if (record.type !== HANDSHAKE || this.#buffer.length > MAX_HANDSHAKE_BYTES) {
        throw new Error("tls: unexpected message");
      }
      this.#buffer = joinBytes([this.#buffer, record.data]);
    }
  }
}

function clientHello(random: Uint8Array, serverName: string | null): Uint8Array {
  const list = (bytes: readonly number[]) => [...uint16(bytes.length), ...bytes];
  const extension = (type: number, bytes: readonly number[]) => [...uint16(type), ...list(bytes)];
  // SHA-256, SHA-384, SHA-512 and SHA-1, each with ECDSA and RSA.
  const signatures = [4, 5, 6, 2].flatMap((hash) => [hash, 3, hash, 1]);
  const extensions = [
    ...(serverName === null ? [] : extension(0, list([0, ...list([...ascii(serverName)])]))),
    ...extension(10, list(uint16(P256))),
    ...extension(11, [1, 0]),
    ...extension(13, list(signatures)),
    // Secure renegotiation, which newer servers insist on.
    ...extension(0xff01, [0]),
  ];
  const suites = list([...SUITES.keys()].flatMap(uint16));
  return Uint8Array.from([...VERSION, ...random, 0, ...suites, 1, 0, ...list(extensions)]);
}

/** The pseudorandom function with SHA-256. */
function prf(secret: Uint8Array, label: string, seed: Uint8Array, size: number): Uint8Array {
  const hmac = (...parts: Uint8Array[]) =>
    new Uint8Array(createHmac("sha256", secret).update(joinBytes(parts)).digest());
  const input = joinBytes([ascii(label), seed]);
  const blocks: Uint8Array[] = [];
  for (let a = hmac(input); blocks.length * 32 < size; a = hmac(a)) blocks.push(hmac(a, input));
  return joinBytes(blocks).subarray(0, size);
}

function cipherOf({ cipher }: Keys): string {
  return `aes-${cipher.length * 8}-cbc`;
}

function macOf({ mac }: Keys, count: number, type: number, data: Uint8Array): Uint8Array {
  const head = new Uint8Array(13);
  new DataView(head.buffer).setBigUint64(0, BigInt(count));
  head.set([type, ...VERSION, ...uint16(data.length)], 8);
  return new Uint8Array(createHmac("sha1", mac).update(joinBytes([head, data])).digest());
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}
