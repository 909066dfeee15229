/**
 * Offloads decoding, admission, validation and encoding of a busy server's writes to other threads,
 * and stores their results. A result counts only if all that it was computed from is unchanged, so
 * it equals the main thread's own. In every other case the main thread performs the write as usual.
 */
import { namespaces, resourceQuotas, services } from "../../api/resources.ts";
import { formatLabels, formatMetric } from "../../runtime/metrics_text.ts";
import { STATEFUL_ADMISSION } from "../admission/plugins.ts";
import { quotasIn } from "../admission/quota/quota_gate.ts";
import { cacheOf, keyOf } from "../cache/lookup.ts";
import type { StoredObject } from "../cache/stored_object.ts";
import type { Dependencies } from "../dependencies.ts";
import type { ResourceDestination } from "../http/destination.ts";
import { isLongYaml } from "../http/formats/yaml_thread.ts";
import type { ApiRequest } from "../requests/message.ts";
import type { VerbResponse } from "../storage/responses.ts";
import { commitBytes } from "../storage/commit.ts";
import { waitFresh } from "../storage/store_errors.ts";
import { endpointOf } from "../verbs/special/endpoints.ts";
import type { Job, WriteThreadSettings } from "./messages.ts";
import { shareParts } from "../../api/shared_parts.ts";
import { rememberTemplate, shareWithTemplate } from "../cache/templates.ts";
import { parsePrepared } from "./prepared.ts";
import { type PoolLimits, ThreadPool } from "./thread_pool.ts";
import type { WriteThread } from "./write_thread.ts";

/** The groups with many writes. Admission of the others needs state of the main thread. */
const GROUPS = new Set([
  "",
  "apps",
  "batch",
  "coordination.k8s.io",
  "discovery.k8s.io",
  "events.k8s.io",
]);
const MAIN_THREAD_RESOURCES = new Set([namespaces, resourceQuotas, services]);

export interface Written {
  readonly answer: VerbResponse;
  readonly warnings: readonly string[];
}

/** @returns null if the server's admission needs the main thread */
export function openWriteThreads(
  deps: Dependencies,
  { admission, runtimeConfig }: WriteThreadSettings,
  limits: PoolLimits,
): WriteThreads | null {
  const { enabled, disabled, settings } = admission;
  const needsMainThread = STATEFUL_ADMISSION.some((name) => enabled.includes(name)) ||
    settings.limitedResources.length > 0 ||
    Object.keys(settings.manifestDirectories ?? {}).length > 0;
  if (needsMainThread) return null;
  // Writes in namespaces with a quota stay on the main thread.
  const switches = {
    ...admission,
    disabled: [...disabled, "ResourceQuota"],
    settings: { ...settings, imagePolicy: null },
  };
  return new WriteThreads(
    deps,
    new ThreadPool(deps, { admission: switches, runtimeConfig }, limits),
  );
}

export class WriteThreads {
  readonly #deps: Dependencies;
  readonly #pool: ThreadPool;
  readonly #counts = { completed: 0, repeated: 0 };
  #simultaneous = 0;

  constructor(deps: Dependencies, pool: ThreadPool) {
    this.#deps = deps;
    this.#pool = pool;
  }

  /** True if a thread can prepare such a request. Audited ones need their decoded body here. */
  accepts(request: ApiRequest, { route, verb, query }: ResourceDestination): boolean {
    if (verb !== "create" && verb !== "update" && verb !== "patch") return false;
    const { trail, user } = request;
    if (trail !== undefined || query.has("dryRun") || isLongYaml(request)) return false;
    const { resource, subresource } = route;
    const isSupported = resource.custom === undefined
      ? GROUPS.has(resource.group) && !MAIN_THREAD_RESOURCES.has(resource)
      : !resource.custom.callsWebhook;
    return isSupported && (subresource === "" || subresource === "status") &&
      endpointOf({ ...route, user }) === undefined;
  }

  /**
   * @param answer responds to a write that was stored or is unchanged; given null, performs it first
   * Errors: rejects with ApiError if the store can't write.
   */
  async perform<T>(
    request: ApiRequest,
    destination: ResourceDestination,
    answer: (written: Written | null) => T | Promise<T>,
  ): Promise<T> {
    const { clock, watchCache } = this.#deps;
    this.#simultaneous++;
    try {
      const thread = this.#hasQuota(destination)
        ? null
        : this.#pool.choose(this.#simultaneous, clock.nowMillis());
      if (thread === null) return await answer(null);
      if (destination.verb !== "create" && !watchCache.isFresh) await waitFresh(watchCache);
      const written = await this.#write(thread, request, destination);
      this.#counts[written === null ? "repeated" : "completed"]++;
      return await answer(written);
    } finally {
      this.#simultaneous--;
    }
  }

  readonly metrics = (): readonly string[] => [
    ...formatMetric(
      { name: "balsa_apiserver_write_threads", type: "gauge", help: "Running write threads." },
      [{ labels: "", value: this.#pool.size }],
    ),
    ...formatMetric(
      {
        name: "balsa_apiserver_thread_writes_total",
        type: "counter",
        help:
          "Writes that were given to a write thread: completed, or repeated on the main thread.",
      },
      Object.entries(this.#counts).map(([result, value]) => {
        return { labels: formatLabels({ result }), value };
      }),
    ),
  ];

  close(): void {
    this.#pool.close();
  }

  async #write(
    thread: WriteThread,
    request: ApiRequest,
    destination: ResourceDestination,
  ): Promise<Written | null> {
    const deps = this.#deps;
    const { route, verb } = destination;
    const { resource } = route;
    const cache = cacheOf(deps.watchCache, resource);
    const old = verb === "create" ? null : cache.get(keyOf(route));
    if (old === undefined || (old !== null && (old.isUnreadable || deps.isStale(old.key)))) {
      return null;
    }
    const { revision } = deps.watchCache;
    const job = jobOf(request, destination, { old, nowMillis: deps.clock.nowMillis() });
    const result = await thread.prepare(job, request.body, old);
    if (result.kind === "declined" || this.#hasQuota(destination)) return null;
    if (old !== null && cache.get(old.key) !== old) return null;
    if (result.kind === "unchanged") {
      if (!thread.isCurrent(result.outcome, revision)) return null;
      const { warnings } = result.outcome;
      return { answer: { kind: "stored", stored: old!, created: false }, warnings };
    }
    const specs = deps.validatedSpecs.get(resource);
    const prepared = parsePrepared(result.text, old?.object ?? null, specs);
    if (!thread.isCurrent(prepared, revision)) return null;
    const { key, draft, layout, warnings } = prepared;
    const parts = { resource, key, draft, expectedRevision: job.revision };
    if (old === null) shareWithTemplate(cache, draft);
    else shareParts(draft, old.object);
    const stored = await commitBytes(deps, parts, { value: result.value, layout });
    if (old === null && stored !== null) rememberTemplate(key, draft);
    return stored && { answer: { kind: "stored", stored, created: old === null }, warnings };
  }

  #hasQuota({ route: { namespace } }: ResourceDestination): boolean {
    const { watchCache } = this.#deps;
    return namespace !== "" && cacheOf(watchCache, resourceQuotas).size > 0 &&
      quotasIn(watchCache, namespace).length > 0;
  }
}

function jobOf(
  { query, header, user }: ApiRequest,
  { route: { resource, subresource, namespace, name }, verb }: ResourceDestination,
  { old, nowMillis }: { readonly old: StoredObject | null; readonly nowMillis: number },
): Job {
  return {
    verb: verb as Job["verb"],
    group: resource.group,
    version: resource.version,
    plural: resource.plural,
    subresource,
    namespace,
    name,
    query,
    contentType: header("content-type"),
    userAgent: header("user-agent"),
    user,
    nowMillis,
    revision: old?.revision ?? 0,
    layout: old?.layout ?? null,
  };
}
