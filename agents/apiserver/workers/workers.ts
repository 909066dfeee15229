/** Gives the creates, updates and patches of a busy server to its workers. */
import type { KubeObject } from "../../api/meta.ts";
import { resourceQuotas, resources } from "../../api/resources.ts";
import { readMemoryLimit } from "../../machine/memory_limit.ts";
import { formatLabels, formatMetric } from "../../runtime/metrics_text.ts";
import { STATEFUL_ADMISSION } from "../admission/plugins.ts";
import { quotasIn } from "../admission/quota/quota_gate.ts";
import { cacheOf } from "../cache/lookup.ts";
import { type ApiServerConfig, switchesOf } from "../config.ts";
import type { Dependencies } from "../dependencies.ts";
import type { ResourceDestination } from "../http/destination.ts";
import { handleCall } from "../pipeline/handle_call.ts";
import type { ApiRequest, ApiResponse } from "../requests/message.ts";
import { waitFresh } from "../storage/store_errors.ts";
import { endpointOf } from "../verbs/special/endpoints.ts";
import { ChangeFeed } from "./change_feed.ts";
import type { WorkerParts } from "./worker_handle.ts";
import { type PoolLimits, WorkerPool } from "./worker_pool.ts";

/** A process starts one worker for each such part of its memory limit; a worker uses a tenth. */
const MEMORY_PER_WORKER = 1024 * 1024 * 1024;

/** @returns null if the server's admission has to see all writes on one thread */
export async function openWorkers(
  deps: Dependencies,
  config: ApiServerConfig,
  limits: PoolLimits,
): Promise<Workers | null> {
  const plugin = STATEFUL_ADMISSION.find((name) => config.enabledAdmission.includes(name));
  if (plugin !== undefined) {
    deps.log("info", `the API server uses no workers, because ${plugin} is enabled`);
    return null;
  }
  const { consistentReads, nodePorts, runtimeConfig, serviceCidr } = config;
  const all = switchesOf(config);
  // Only ImagePolicyWebhook reads its endpoint, which has functions.
  const admission = { ...all, settings: { ...all.settings, imagePolicy: null } };
  const workers = limits.isFixed
    ? limits.workers
    : Math.min(limits.workers, Math.floor(readMemoryLimit().bytes / MEMORY_PER_WORKER));
  const pool = new WorkerPool({
    deps,
    feed: new ChangeFeed(deps.watchCache),
    settings: { admission, consistentReads, nodePorts, runtimeConfig, serviceCidr },
    credentialsFor: config.webhookCredentials,
    manifests: followManifests(deps),
  }, { ...limits, workers });
  await pool.open();
  return new Workers(deps, pool, consistentReads === "applied");
}

function followManifests({ manifests }: Dependencies): WorkerParts["manifests"] {
  const rows = resources.filter(({ group, storedAs }) =>
    group === "admissionregistration.k8s.io" && storedAs === undefined
  );
  let known: Readonly<Record<string, readonly KubeObject[]>> = {};
  return () => {
    if (rows.every((row) => known[row.plural] === manifests.objectsOf(row))) return known;
    return known = Object.fromEntries(rows.map((row) => [row.plural, manifests.objectsOf(row)]));
  };
}

export class Workers {
  readonly #deps: Dependencies;
  readonly #pool: WorkerPool;
  readonly #knowsFreshness: boolean;
  readonly #counts = { completed: 0, failed: 0 };
  #simultaneous = 0;

  /** @param knowsFreshness true if the caches are fresh without a read of the store */
  constructor(deps: Dependencies, pool: WorkerPool, knowsFreshness: boolean) {
    this.#deps = deps;
    this.#pool = pool;
    this.#knowsFreshness = knowsFreshness;
  }

  /** Like `handleCall`, on a worker if that saves the main thread time. */
  handleCall(request: ApiRequest, destination: ResourceDestination): Promise<ApiResponse> {
    return this.#isWorthwhile(request, destination)
      ? this.#write(request, destination)
      : handleCall(this.#deps, request, destination);
  }

  readonly metrics = (): readonly string[] => [
    ...formatMetric(
      { name: "balsa_apiserver_write_threads", type: "gauge", help: "Running workers." },
      [{ labels: "", value: this.#pool.size }],
    ),
    ...formatMetric(
      {
        name: "balsa_apiserver_thread_writes_total",
        type: "counter",
        help: "Writes that were given to a worker: completed with any response, or failed with it.",
      },
      Object.entries(this.#counts).map(([result, value]) => {
        return { labels: formatLabels({ result }), value };
      }),
    ),
  ];

  close(): void {
    this.#pool.close();
  }

  /**
   * Bindings and deletes need less time than their messages. The writes of a namespace with a quota
   * all charge one object, for which threads would compete.
   */
  #isWorthwhile({ user }: ApiRequest, { route, verb }: ResourceDestination): boolean {
    if (verb !== "create" && verb !== "update" && verb !== "patch") return false;
    if (endpointOf({ ...route, user }) !== undefined) return false;
    const { watchCache } = this.#deps;
    return route.subresource === "status" || cacheOf(watchCache, resourceQuotas).size === 0 ||
      quotasIn(watchCache, route.namespace).length === 0;
  }

  async #write(request: ApiRequest, destination: ResourceDestination): Promise<ApiResponse> {
    const { watchCache } = this.#deps;
    this.#simultaneous++;
    try {
      if (this.#knowsFreshness && !watchCache.isFresh) await waitFresh(watchCache);
      const worker = this.#pool.choose(this.#simultaneous);
      if (worker === null) return await handleCall(this.#deps, request, destination);
      try {
        const response = await worker.perform(request, destination);
        this.#counts.completed++;
        return response;
      } catch (error) {
        this.#counts[worker.isReady ? "completed" : "failed"]++;
        throw error;
      }
    } finally {
      this.#simultaneous--;
    }
  }
}
