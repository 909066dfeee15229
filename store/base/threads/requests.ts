/** Requests to a worker thread, and their responses, by `postMessage`. */

interface RequestMessage<Request> {
  readonly id: number;
  readonly request: Request;
}

type ResponseMessage<Response> =
  | { readonly id: number; readonly response: Response }
  | { readonly id: number; readonly progress: number };

/** Receives the completed fraction of a request. */
export type OnProgress = (fraction: number) => void;

interface Pending<Response> extends PromiseWithResolvers<Response> {
  readonly onProgress?: OnProgress;
}

/** Starts its thread with the first request, and again after the thread has ended. */
export class ThreadClient<Request, Response> implements Disposable {
  readonly #start: () => Worker;
  readonly #keepsIdle: boolean;
  readonly #pending = new Map<number, Pending<Response>>();
  #worker: Worker | null = null;
  #lastId = 0;

  /**
   * @param start creates a worker that calls `serveRequests`
   * @param options.keepsIdle true if the thread runs, and keeps the process alive, until the client
   *   is disposed; otherwise it ends when no request is pending
   */
  constructor(start: () => Worker, { keepsIdle = false }: { readonly keepsIdle?: boolean } = {}) {
    this.#start = start;
    this.#keepsIdle = keepsIdle;
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  /** Errors: rejects if the thread can't load, throws for any request, or is disposed. */
  request(request: Request, onProgress?: OnProgress): Promise<Response> {
    const id = ++this.#lastId;
    this.#worker ??= this.#connect();
    this.#worker.postMessage({ id, request } satisfies RequestMessage<Request>);
    const pending = { ...Promise.withResolvers<Response>(), onProgress };
    this.#pending.set(id, pending);
    return pending.promise;
  }

  [Symbol.dispose](): void {
    this.#end("the thread was stopped");
  }

  #connect(): Worker {
    const worker = this.#start();
    worker.onmessage = ({ data }: MessageEvent<ResponseMessage<Response>>) => {
      const pending = this.#pending.get(data.id);
      if ("progress" in data) return pending?.onProgress?.(data.progress);
      pending?.resolve(data.response);
      this.#pending.delete(data.id);
      if (this.#pending.size === 0 && !this.#keepsIdle) this[Symbol.dispose]();
    };
    worker.onerror = (event) => {
      event.preventDefault();
      this.#end(event.message);
    };
    return worker;
  }

  #end(reason: string): void {
    this.#worker?.terminate();
    this.#worker = null;
    for (const { reject } of this.#pending.values()) reject(new Error(reason));
    this.#pending.clear();
  }
}

/** Called in a worker. Later requests are handled while a returned promise is pending. */
export function serveRequests<Request, Response>(
  handle: (request: Request, onProgress: OnProgress) => Response | Promise<Response>,
): void {
  const scope = self as unknown as Worker;
  const send = (message: ResponseMessage<Response>) => scope.postMessage(message);
  scope.onmessage = async ({ data: { id, request } }: MessageEvent<RequestMessage<Request>>) => {
    const result = handle(request, (progress) => send({ id, progress }));
    send({ id, response: result instanceof Promise ? await result : result });
  };
}
