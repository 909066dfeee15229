/** One worker as the main thread sees it. */
import { createMailbox, serveMailbox } from "../../../store/base/threads/mailbox.ts";
import { connectWorker, type WorkerChannel } from "../../../store/base/threads/worker_channel.ts";
import type { KubeObject } from "../../api/meta.ts";
import { timeout } from "../../api/status.ts";
import { keyOf } from "../cache/lookup.ts";
import type { Dependencies } from "../dependencies.ts";
import type { ResourceDestination } from "../http/destination.ts";
import type { CredentialsFor } from "../outgoing/webhook_caller.ts";
import type { ApiRequest, ApiResponse } from "../requests/message.ts";
import type { ChangeFeed, Follower } from "./change_feed.ts";
import { Link } from "./link.ts";
import { blockingCalls, mainCalls } from "./main_calls.ts";
import {
  type Job,
  JOB_HEADERS,
  type MainCalls,
  nameOf,
  type WorkerCalls,
  type WorkerSettings,
} from "./messages.ts";

export interface WorkerParts {
  readonly deps: Dependencies;
  readonly feed: ChangeFeed;
  readonly settings: Omit<WorkerSettings, "mailbox">;
  readonly credentialsFor: CredentialsFor;
  /** @returns the same object until a file of admission manifests changes */
  readonly manifests: () => Readonly<Record<string, readonly KubeObject[]>>;
}

/** A worker with writes that responds to no check for this many is ended. */
const MAX_SILENT_CHECKS = 20;

export class WorkerHandle {
  /** Resolves when it takes writes, or has ended. */
  readonly started: Promise<void>;
  isReady = false;
  /** Its writes in progress. */
  pending = 0;
  /** The share of a core that it used between the last two checks. */
  busyShare = 0;
  /** Checks since it last received a write. */
  idleChecks = 0;
  readonly #parts: WorkerParts;
  readonly #onEnded: (error?: string) => void;
  readonly #worker: WorkerChannel;
  readonly #link: Link<MainCalls, WorkerCalls>;
  readonly #follower: Follower;
  readonly #closeMailbox: () => void;
  #manifests: Job["manifests"];
  #usage = { busyMillis: 0, atMillis: performance.now() };
  #silentChecks = 0;
  #hasEnded = false;

  /** @param onEnded called once, with the error if the worker has failed */
  constructor(parts: WorkerParts, onEnded: (error?: string) => void) {
    const { deps, feed } = this.#parts = parts;
    this.#onEnded = onEnded;
    const mailbox = createMailbox();
    this.#closeMailbox = serveMailbox(mailbox, blockingCalls(deps, parts.credentialsFor));
    const link = this.#link = new Link<MainCalls, WorkerCalls>({
      channel: () => this.#worker.channel,
      own: mainCalls(deps),
      schedule: (step) => step(),
      beforeSend: () => feed.flush(follower),
    });
    const follower: Follower = this.#follower = {
      send: (changes) => link.sendChanges(changes),
      reset: () => this.end(),
    };
    const worker = new Worker(new URL("./api_worker.ts", import.meta.url), { type: "module" });
    this.#worker = connectWorker(worker, { ...parts.settings, mailbox }, {
      onMessage: (kind, id, bytes) => link.receive(kind, id, bytes),
      onError: (message) => this.end(message),
    });
    this.started = feed.add(follower, deps.clock).then(() => link.call("start", null)).then(
      () => void (this.isReady = !this.#hasEnded),
      (error: Error) => this.end(error.message),
    );
  }

  /** Errors: rejects with ApiError; 504 if the worker ends meanwhile. */
  async perform(request: ApiRequest, destination: ResourceDestination): Promise<ApiResponse> {
    const { route, verb } = destination;
    const { resource, ...place } = route;
    const { clock, isStale, watchCache } = this.#parts.deps;
    const { method, path, query, trail, user } = request;
    const old = verb === "create" ? undefined : watchCache.current(keyOf(route));
    const manifests = this.#parts.manifests();
    const headers: Record<string, string | undefined> = {};
    for (const name of JOB_HEADERS) headers[name] = request.header(name);
    const job: Job = {
      ...{ method, path, query, headers, user, verb, place },
      resource: nameOf(resource),
      nowMillis: clock.nowMillis(),
      audit: trail?.plan,
      old: old && { revision: old.revision, layout: old.layout, isStale: isStale(old.key) },
      manifests: manifests === this.#manifests ? undefined : manifests,
    };
    this.#manifests = manifests;
    this.idleChecks = 0;
    this.pending++;
    try {
      const { value, bytes } = await this.#link.call("perform", job, request.body, old?.value);
      const { status, contentType, headers, record } = value;
      if (record !== undefined) trail!.adopt(record);
      return { status, contentType, headers, body: { kind: "bytes", bytes } };
    } finally {
      this.pending--;
    }
  }

  /** Updates `busyShare`, and ends the worker if it hangs; to be called once a second. */
  check(): void {
    if (!this.isReady) return;
    this.idleChecks++;
    if (this.pending > 0 && this.#silentChecks >= MAX_SILENT_CHECKS) {
      return this.end(`it has not responded for ${MAX_SILENT_CHECKS} seconds`);
    }
    if (this.#silentChecks++ > 0) return;
    this.#link.call("busyMillis", null).then((busyMillis) => {
      const before = this.#usage;
      const { atMillis } = this.#usage = { busyMillis, atMillis: performance.now() };
      this.busyShare = (busyMillis - before.busyMillis) / (atMillis - before.atMillis);
      this.#silentChecks = 0;
    }, () => {});
  }

  /** Ends the thread, which frees its memory. Its writes are stored completely or not at all. */
  end(error?: string): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.isReady = false;
    this.#worker.terminate();
    this.#closeMailbox();
    this.#parts.feed.delete(this.#follower);
    this.#link.fail(timeout(
      "a thread of the API server ended during this request; read the object to see whether it " +
        "was written",
    ));
    this.#onEnded(error);
  }
}
