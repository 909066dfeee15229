/** Calls the methods of a gRPC service with plain objects as messages. */
import { type CallOptions, GrpcCode, GrpcConnection, GrpcError } from "./connection.ts";
import { type Service, serviceCodec } from "./service.ts";

const TIMEOUT_MILLIS = 120_000;

export interface StreamEvents<T> {
  /** An error thrown here ends the call. */
  readonly onMessage: (message: T) => void;
  /** Called once, with the reason. */
  readonly onEnd: (reason: string) => void;
}

export class ServiceClient {
  readonly #connection: GrpcConnection;
  readonly #service: Service;

  /** @param address `unix:PATH` or `host:port` */
  constructor(address: string, service: Service) {
    this.#connection = new GrpcConnection({ address });
    this.#service = service;
  }

  /** Errors: rejects with a `GrpcError` that names the method. */
  async call<T>(method: string, request: object, options: Partial<CallOptions> = {}): Promise<T> {
    const codec = serviceCodec(this.#service);
    const [input, output] = this.#service.methods[method];
    try {
      const bytes = await this.#connection.call(
        this.#path(method),
        codec.encode(input, request),
        { timeoutMillis: TIMEOUT_MILLIS, ...options },
      );
      return codec.decode<T>(output, bytes);
    } catch (error) {
      const code = error instanceof GrpcError ? error.code : GrpcCode.internal;
      throw new GrpcError(code, `${method}: ${(error as Error).message}`);
    }
  }

  /** Receives a stream of messages, until it ends or the client is closed. */
  follow<T>(method: string, { onEnd, onMessage }: StreamEvents<T>): void {
    const codec = serviceCodec(this.#service);
    const [input, output] = this.#service.methods[method];
    this.#connection.follow(this.#path(method), codec.encode(input, {}), {
      onMessage: (bytes) => onMessage(codec.decode<T>(output, bytes)),
      onEnd: ({ status }) => onEnd(status.message || "the server ended the stream"),
    }).catch((error: Error) => onEnd(error.message));
  }

  /** Connects, if there is no connection. */
  isReachable(timeoutMillis: number): Promise<boolean> {
    return this.#connection.connect({ timeoutMillis }).then(() => true, () => false);
  }

  close(): void {
    this.#connection.close();
  }

  #path(method: string): string {
    return `/${this.#service.name}/${method}`;
  }
}
