/**
 * Binds the claims of a placed pod to volumes before the pod is bound.
 * Source: the PreBind step of the Kubernetes v1.36 scheduler plugin VolumeBinding.
 */
import { compareQuantities } from "../../api/quantity.ts";
import {
  csiDrivers,
  csiStorageCapacities,
  persistentVolumeClaims,
  persistentVolumes,
  storageClasses,
} from "../../api/resources.ts";
import type { Client } from "../../client/client.ts";
import type { InformerSet } from "../../client/informer_set.ts";
import { compareResourceVersions } from "../../client/lister.ts";
import { matchesNodeTerm } from "../../../scheduler/mod.ts";
import type { NodeRow } from "../../../scheduler/mod.ts";
import { BindingFault } from "../binding/binding_batches.ts";
import { isBound, resolveVolumes, SELECTED_NODE } from "./encode_volumes.ts";
import type { ResolvedVolumes } from "./encode_volumes.ts";
import { volumesFor } from "./storage_offers.ts";
import type {
  CSIDriver,
  CSIStorageCapacity,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  StorageClass,
} from "../../api/types.ts";
import type { VolumeLookup } from "./volume_lookup.ts";

const BOUND_BY_CONTROLLER = "pv.kubernetes.io/bound-by-controller";
const MERGE = "application/merge-patch+json";

export class VolumeBinder {
  readonly #client: Client;
  readonly #lookup: VolumeLookup;
  /** By UID of the pod: versions of its claims with the annotation for the provisioner, by UID. */
  readonly #requested = new Map<string, Map<string, string>>();

  constructor(client: Client, informers: InformerSet) {
    const claims = informers.of<PersistentVolumeClaim>(persistentVolumeClaims).lister;
    const volumes = informers.of<PersistentVolume>(persistentVolumes).lister;
    const classes = informers.of<StorageClass>(storageClasses).lister;
    const drivers = informers.of<CSIDriver>(csiDrivers).lister;
    const capacities = informers.of<CSIStorageCapacity>(csiStorageCapacities).lister;
    this.#client = client;
    this.#lookup = {
      claim: (namespace, name) => claims.get({ namespace, name }),
      volume: (name) => volumes.get({ name }),
      volumes: () => volumes.list(),
      storageClass: (name) => classes.get({ name }),
      driver: (name) => drivers.get({ name }),
      capacities: () => capacities.list(),
    };
  }

  resolve(pod: Pod): ResolvedVolumes {
    return resolveVolumes(pod, this.#lookup);
  }

  /**
   * Starts binding every unbound claim.
   * Errors: rejects with ApiError if a reservation is rejected.
   */
  async reserve(pod: Pod, node: NodeRow): Promise<void> {
    const taken = new Set<string>();
    const requested = new Map<string, string>();
    this.#requested.set(pod.metadata.uid!, requested);
    for (const claim of this.resolve(pod).waiting) {
      const volume = this.#choose(claim, node, taken);
      if (volume === undefined) {
        const { metadata } = await this.#selectNode(claim, node.name);
        requested.set(metadata.uid!, metadata.resourceVersion!);
      } else {
        taken.add(volume.metadata.name!);
        await this.#reserveVolume(volume, claim);
      }
    }
  }

  /**
   * @returns whether all claims of the pod are bound.
   * Errors: throws BindingFault if a provisioner rejected the node, or a volume can't be used
   * there.
   */
  isComplete(pod: Pod, node: NodeRow): boolean {
    const { needs, waiting } = this.resolve(pod);
    const requested = this.#requested.get(pod.metadata.uid!);
    for (const { metadata } of waiting) {
      const since = requested?.get(metadata.uid!);
      if (since === undefined || metadata.annotations?.[SELECTED_NODE] === node.name) continue;
      if (compareResourceVersions(metadata.resourceVersion!, since) >= 0) {
        throw new BindingFault(`provisioning failed for PVC "${metadata.name}"`);
      }
    }
    for (const terms of needs.boundTerms) {
      if (terms.some((term) => matchesNodeTerm(term, node))) continue;
      throw new BindingFault(`node affinity of a volume doesn't match node "${node.name}"`);
    }
    return needs.rejection === "" && waiting.every(isBound);
  }

  /** Call this when the pod is bound, or will not be. */
  forget(podUid: string): void {
    this.#requested.delete(podUid);
  }

  /** @returns the volume with a claimRef to the claim, or the smallest suitable one on the node. */
  #choose(
    claim: PersistentVolumeClaim,
    node: NodeRow,
    taken: ReadonlySet<string>,
  ): PersistentVolume | undefined {
    const { items: volumes, terms } = volumesFor(claim, this.#lookup);
    const fitting = volumes.filter(({ metadata }, at) =>
      (terms[at].length === 0 || terms[at].some((term) => matchesNodeTerm(term, node))) &&
      !taken.has(metadata.name!)
    );
    const size = (volume: PersistentVolume) => volume.spec?.capacity?.storage ?? "0";
    return fitting.sort((a, b) => compareQuantities(size(a), size(b)))[0];
  }

  async #selectNode(
    claim: PersistentVolumeClaim,
    nodeName: string,
  ): Promise<PersistentVolumeClaim> {
    const { namespace, name } = claim.metadata;
    const body = { metadata: { annotations: { [SELECTED_NODE]: nodeName } } };
    const target = { namespace, name: name! };
    return await this.#client.patch(persistentVolumeClaims, target, { type: MERGE, body });
  }

  async #reserveVolume(volume: PersistentVolume, claim: PersistentVolumeClaim): Promise<void> {
    // The volume controller completes the binding of every reserved volume.
    if (volume.spec?.claimRef !== undefined) return;
    const { namespace, name, uid } = claim.metadata;
    const claimRef = { apiVersion: "v1", kind: "PersistentVolumeClaim", namespace, name, uid };
    const { resourceVersion } = volume.metadata;
    const metadata = { resourceVersion, annotations: { [BOUND_BY_CONTROLLER]: "yes" } };
    const body = { metadata, spec: { claimRef } };
    const target = { name: volume.metadata.name! };
    await this.#client.patch(persistentVolumes, target, { type: MERGE, body });
  }
}
