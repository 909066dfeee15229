/**
 * The API server of a worker: the verbs and admission plugins of the main thread, on dependencies
 * that call the main thread for all state that is not in the caches.
 */
import { threadCpuUsage } from "node:process";
import { decodeJson, encodeJson } from "../../../store/base/threads/channel.ts";
import { callBlocking } from "../../../store/base/threads/mailbox.ts";
import { deepFreeze } from "../../api/json_values.ts";
import type { KubeObject } from "../../api/meta.ts";
import { customResourceDefinitions } from "../../api/resources.ts";
import { unknownPath } from "../../api/status.ts";
import { systemClock } from "../../machine/clock.ts";
import { openAdmission } from "../admission/open_admission.ts";
import { createPolicyAuthorizer, isMaster } from "../auth/rbac/policy_authorizer.ts";
import type { PolicyAuthorizer } from "../auth/rbac/policy_authorizer.ts";
import { keyOf, prefixOf } from "../cache/lookup.ts";
import { createValidatedSpecs } from "../cache/shared_specs.ts";
import { StoredObject } from "../cache/stored_object.ts";
import { ServedResources } from "../custom/served_resources.ts";
import { WebhookConversion } from "../custom/webhook.ts";
import type { Dependencies } from "../dependencies.ts";
import { type Clock, type Log, randomFrom } from "../interfaces.ts";
import { WebhookCaller } from "../outgoing/webhook_caller.ts";
import { handleCall } from "../pipeline/handle_call.ts";
import { AuditTrail } from "../requests/trail.ts";
import type { Link } from "./link.ts";
import {
  type BlockingCalls,
  type Job,
  JOB_HEADERS,
  type JobResponse,
  type MainCalls,
  WithBytes,
  type WorkerCalls,
  type WorkerSettings,
} from "./messages.ts";
import { readOwn } from "./own_reading.ts";
import { WorkerCache } from "./worker_cache.ts";
import { WorkerCommits } from "./worker_commits.ts";

const NO_OBJECTS: readonly KubeObject[] = [];

/** Replaces a dependency of other verbs than a worker's. */
const UNUSED = new Proxy(() => {}, { get: unused, apply: unused }) as never;

function unused(): never {
  throw new Error("assertion: a worker has used a dependency of the main thread");
}

export class WorkerServer implements WorkerCalls {
  readonly cache: WorkerCache;
  readonly #settings: WorkerSettings;
  readonly #link: () => Link<WorkerCalls, MainCalls>;
  readonly #clock: Clock;
  readonly #log: Log = (...entry) => void this.#link().call("log", entry);
  /** Versions whose bytes have to be written again, even if the object does not change. */
  readonly #stale = new WeakSet<StoredObject>();
  #deps: Dependencies | null = null;
  #manifests: NonNullable<Job["manifests"]> = {};
  /** The main thread's clock, less `performance.now()`. */
  #offsetMillis = Date.now() - performance.now();

  constructor(settings: WorkerSettings, link: () => Link<WorkerCalls, MainCalls>) {
    this.#settings = settings;
    this.#link = link;
    const nowMillis = () => Math.round(this.#offsetMillis + performance.now());
    const clock = this.#clock = { ...systemClock, nowMillis };
    this.cache = new WorkerCache({
      value: (version) => this.#block("value", version),
      waitFor: (revision) => link().call("waitFor", revision),
      waitFresh: () => link().call("waitFresh", null),
    }, { clock, log: this.#log, consistentReads: settings.consistentReads, store: UNUSED });
  }

  start(): void {
    this.cache.begin();
    this.#deps = this.#openDependencies();
  }

  busyMillis(): number {
    const { user, system } = threadCpuUsage();
    return (user + system) / 1000;
  }

  async perform(job: Job, body: Uint8Array, old?: Uint8Array): Promise<WithBytes<JobResponse>> {
    const deps = this.#deps!;
    const { method, path, query, user, verb } = job;
    this.#offsetMillis = job.nowMillis - performance.now();
    if (job.manifests !== undefined) this.#manifests = deepFreeze(job.manifests);
    const resource = deps.served.find(
      job.resource.group,
      job.resource.version,
      job.resource.plural,
    );
    // Its definition was deleted meanwhile.
    if (resource === undefined) throw unknownPath();
    const route = { ...job.place, resource };
    const header = (name: string) => JOB_HEADERS.includes(name) ? job.headers[name] : unused();
    const trail = job.audit && AuditTrail.ofCall(job.audit);
    const free = job.old && this.#lend(keyOf(route), job.old, old!);
    try {
      const { body: content, contentType, headers, status } = await handleCall(
        deps,
        { method, path, query, header, body, user, trail },
        { route, verb, query: new URLSearchParams(query) },
      );
      if (content.kind !== "bytes") throw new Error("assertion: a write has no single response");
      return new WithBytes({ status, contentType, headers, record: trail?.record }, content.bytes);
    } finally {
      free?.();
    }
  }

  #lend(key: string, old: NonNullable<Job["old"]>, value: Uint8Array): () => void {
    const { layout, revision } = old;
    const made = layout === null ? undefined : { draft: readOwn(value, layout), layout };
    const stored = new StoredObject(key, value, revision, made);
    if (old.isStale) this.#stale.add(stored);
    return this.cache.lend(stored);
  }

  #block<Name extends keyof BlockingCalls>(
    name: Name,
    ...argument: Parameters<BlockingCalls[Name]>
  ): Uint8Array {
    return callBlocking(this.#settings.mailbox, encodeJson([name, ...argument]));
  }

  /** The main thread decides, because it has the graph of nodes and the results of webhooks. */
  #openAuthorizer(): PolicyAuthorizer {
    const own = createPolicyAuthorizer(this.cache);
    return {
      ...{ roles: own.roles, nodes: UNUSED, rulesFor: UNUSED },
      authorize: (access) =>
        isMaster(access.user)
          ? own.authorize(access)
          : decodeJson(this.#block("authorize", access)),
      decide: (access) =>
        isMaster(access.user) ? own.authorize(access) : this.#link().call("decide", access),
    };
  }

  #openWebhooks(): WebhookCaller {
    const webhooks = new WebhookCaller(
      (...webhook) => decodeJson(this.#block("credentials", webhook)),
      "localPrograms" in this.#settings.admission.settings,
    );
    webhooks.admissionSeconds.observe = (labels, seconds) =>
      void this.#link().call("observeWebhook", [labels, seconds]);
    return webhooks;
  }

  #openDependencies(): Dependencies {
    const [settings, clock, log, watchCache] = [this.#settings, this.#clock, this.#log, this.cache];
    const random = randomFrom((bytes) => crypto.getRandomValues(bytes as Uint8Array<ArrayBuffer>));
    const authorizer = this.#openAuthorizer();
    const definitions = watchCache.cache(prefixOf(customResourceDefinitions));
    const basics = { clock, log, random, watchCache };
    return {
      ...basics,
      served: new ServedResources(definitions, new WebhookConversion(), settings.runtimeConfig),
      validatedSpecs: createValidatedSpecs(),
      admission: openAdmission(settings, { ...basics, authorizer }),
      manifests: { objectsOf: ({ plural }) => this.#manifests[plural] ?? NO_OBJECTS },
      webhooks: this.#openWebhooks(),
      authorizer,
      remote: new WorkerCommits(this.#link()),
      isStale: (key) => this.#stale.has(watchCache.current(key)!),
      get nowMillis() {
        return clock.nowMillis();
      },
      newUid: () => random.uuid(),
      createNamespace: (name) => this.#link().call("createNamespace", name),
      ...{ store: UNUSED, eventLeases: UNUSED, writeMetrics: UNUSED, calls: UNUSED },
      ...{ authenticator: UNUSED, tokens: UNUSED, usage: UNUSED, components: UNUSED },
      limits: UNUSED,
    };
  }
}
