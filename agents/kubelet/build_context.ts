/** Builds the `PerformContext` of a pod from the kubelet's parts. */
import { nodes } from "../api/resources.ts";
import type { Pod } from "../api/types.ts";
import type { CompleteConfig } from "./config.ts";
import { KeyedQueue } from "./keyed_queue.ts";
import { type PerformContext, podIPsOf } from "./perform_context.ts";
import type { PodSources } from "./pod_sources.ts";
import type { Observed } from "./pod_containers.ts";
import type { PodSyncParts } from "./pod_sync_parts.ts";
import { StartSlots } from "./start_slots.ts";

export class PerformContexts {
  readonly #config: CompleteConfig;
  readonly #parts: PodSyncParts;
  readonly #sources: PodSources;
  readonly #slots: StartSlots;
  readonly #pullQueue = new KeyedQueue();

  constructor(config: CompleteConfig, parts: PodSyncParts, sources: PodSources) {
    this.#config = config;
    this.#parts = parts;
    this.#sources = sources;
    this.#slots = new StartSlots(config.clock);
  }

  of(pod: Pod, observed: Observed): PerformContext {
    const { cgroups, client, clock, dns, facts, identity, logRoot, root, runtime } = this.#config;
    const { claims, csi, deviceClaims, devices, events, metrics, node, userNamespaces } =
      this.#parts;
    const { api, credentials, renewals, tokens } = this.#sources;
    const renew = observed.containers.length > 0 ? renewals.of(pod) : undefined;
    return {
      runtime,
      events,
      cgroups,
      slots: this.#slots,
      root,
      logRoot,
      dns,
      machineBytes: facts.memoryBytes,
      memoryControl: this.#config.memoryControl,
      node,
      readNode: () => client.get(nodes, { name: identity.name }),
      allocatable: node().status?.allocatable ?? {},
      hostIPs: facts.addresses,
      podIPs: podIPsOf(pod, observed, facts.addresses),
      nowMillis: () => clock.nowMillis(),
      after: (millis, callback) => clock.after(millis, callback),
      signal: new AbortController().signal,
      pullQueue: this.#pullQueue,
      pullRecords: this.#parts.pullRecords,
      nodeImages: this.#config.images,
      runtimeHandler: (target) => api.runtimeHandlerOf(target),
      idsOf: (target) => userNamespaces.of(target, () => api.runtimeHandlerOf(target)),
      lookup: api.lookupFor(pod),
      services: (target) => api.servicesFor(target),
      devices,
      deviceClaims,
      claims,
      csi,
      mountVolume: (plugin, work) => metrics.mountVolume(plugin, work),
      mountForFiles: this.#config.mountForFiles,
      runsPrograms: this.#config.programs !== undefined,
      warn: (reason, message) => events.record({ about: pod, type: "Warning", reason, message }),
      inform: (reason, message) => events.record({ about: pod, type: "Normal", reason, message }),
      onDiskVolume: ({ name }) => {
        const message = `Volume "${name}" is on the node's disk, because it was set up without a ` +
          "tmpfs; recreate the pod to move it to memory";
        events.record({ about: pod, type: "Warning", reason: "VolumeOnDisk", message });
      },
      token: (target, request) => tokens.get(target, request, renew),
      renew,
      credentials,
      deletePod: (target) => api.forget(target),
    };
  }
}
